package hosttest

import (
	"testing"

	"quorate.dev/quorate/internal/node/host"
)

// Scripts returns the scripts that do sends to a host with host.Query. Each gets a reply with no content.
func Scripts(t testing.TB, do func(host.Host)) (scripts []string) {
	t.Helper()
	f := New("cp1")
	f.Handle(Frames(map[string]string{"output": ""}))
	do(f)
	for _, c := range f.Calls() {
		if _, ok := host.FramesOf(c.Stdin); ok {
			scripts = append(scripts, string(c.Stdin))
		}
	}
	if len(scripts) == 0 {
		t.Fatal("no script was sent to the host")
	}
	return scripts
}
