package cli

import (
	"maps"
	"os"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestAcceptanceRefuses(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	testenv.WriteFile(t, "cluster.yaml", fourHosts, 0o600)
	original := connect
	t.Cleanup(func() { connect = original })
	for _, c := range []struct {
		args   string
		worker map[string]string
		code   int
		says   string
	}{
		{"--yes", nil, exitUsage, "give either"},
		{"--yes 192.0.2.1 192.0.2.2", nil, exitUsage, "three control plane nodes"},
		{"me@192.0.2.1:2222 192.0.2.2 192.0.2.3", nil, exitBlocked, "Start the test?"},
		{"--yes -f cluster.yaml --from 1.36.3", nil, exitBlocked, "needs a newer patch"},
		{"--yes -f cluster.yaml", map[string]string{"data": "/var/lib/etcd\n"}, exitBlocked, "w1 is not empty: it has /var/lib/etcd"},
		{"--yes -f cluster.yaml", map[string]string{"processes": "kubelet\n"}, exitBlocked, "w1 is not empty: it has kubelet"},
		{"--yes -f cluster.yaml", map[string]string{"cluster": "prod\n"}, exitBlocked, `belongs to the cluster "prod"`},
	} {
		var hosts []*hosttest.Fake
		connect = func(config host.Config) host.Host {
			h := hosttest.New(config.Name)
			frames := map[string]string{"cluster": ""}
			if config.Name == "w1" {
				maps.Copy(frames, c.worker)
			}
			h.Handle(hosttest.Frames(frames), "sh")
			hosts = append(hosts, h)
			return h
		}
		var out strings.Builder
		code := Main(strings.Fields("acceptance "+c.args), strings.NewReader("n\n"), &out, &out)
		if code != c.code || !strings.Contains(out.String(), c.says) {
			t.Errorf("%s exits with %d, want %d and %q:\n%s", c.args, code, c.code, c.says, &out)
		}
		for _, h := range hosts {
			if len(h.Ran()) != 1 {
				t.Errorf("%s ran %q on %s", c.args, h.Ran(), h.Name())
			}
		}
		if left := testenv.Must(os.ReadDir(".")); len(left) != 1 {
			t.Errorf("%s left %v", c.args, left)
		}
	}
}
