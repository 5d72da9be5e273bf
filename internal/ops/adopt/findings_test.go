package adopt

import (
	"strings"
	"testing"
)

func TestEtcdHealthEndpoint(t *testing.T) {
	for urls, reachable := range map[string]bool{
		"http://127.0.0.1:2381": true, "http://0.0.0.0:2381": true, "http://[::]:2381": true, "http://:2381": true,
		"http://localhost:2381": true, "http://10.0.0.11:9100,http://127.0.0.1:9100": true,
		"": false, "https://0.0.0.0:2381": false, "http://10.0.0.11:2381": false, "http://[::1]:2381": false,
		"https://10.0.0.11:9100,http://127.0.0.1:2381": false, // the file records the first URL's port
	} {
		f := lone(t)
		etcd := &f.Machines[0].Seen.Processes[1]
		etcd.Argv = append(etcd.Argv, "--listen-metrics-urls="+urls)
		if text := summary(t, f); strings.Contains(text, "no health endpoint") == reachable {
			t.Errorf("%q:\n%s", urls, text)
		}
	}
}
