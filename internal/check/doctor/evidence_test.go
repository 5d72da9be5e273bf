package doctor

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/check/leads"
)

func TestFatalLineExplainsAnExit(t *testing.T) {
	const parseError = "plugin/health: Corefile:5 - Error during parsing"
	for name, c := range map[string]struct{ log, want string }{
		"fatal":            {"panic: nil map\ngoroutine 1\nmain.go:7", "panic: nil map"},
		"overtaken":        {parseError + "\nmaxprocs: CPU quota undefined", parseError},
		"two errors":       {"failed to watch\nopen ca.crt: no such file", "open ca.crt: no such file"},
		"an earlier error": {"failed to watch\nretrying\ngiving up", "giving up"},
		"a port":           {"failed to watch\nbind: address already in use", "bind: address already in use"},
		"before a probe":   {"failed to open the WAL\nrejected connection: EOF", "failed to open the WAL"},
		"a probe":          {`{"level":"warn","msg":"rejected connection on client endpoint","error":"EOF"}`, ""},
		"a shutdown":       {`{"level":"error","msg":"setting up serving from embedded etcd failed.","error":"http: Server closed"}`, ""},
	} {
		if got := fatalLine(c.log); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestEvidenceOmitsWhatAFindingQuotes(t *testing.T) {
	const innermost = `failed to set up sandbox "76eaf0d5870a": failed to find plugin "x" in path [/opt/cni/bin]`
	wrapped := `"Error syncing pod" err="` + strings.NewReplacer(`"`, `\\\"`, "76eaf", "00000").Replace(innermost) + `" pod="shop/web"`
	r := Report{
		Causes: Causes{{Host: "w1", Problem: "the pod shop/web cannot start: " + innermost}},
		Logs: []leads.LogEntry{
			{Host: "w1", Service: "kubelet", Message: wrapped},
			{Host: "w1", Service: "containerd", Message: "another error"},
			{Host: "w2", Service: "kubelet", Message: wrapped},
		},
	}

	text := r.evidence()

	if strings.Contains(text, "w1: kubelet") || !strings.Contains(text, "w1: containerd") || !strings.Contains(text, "w2: kubelet") {
		t.Errorf("got:\n%s", text)
	}
}
