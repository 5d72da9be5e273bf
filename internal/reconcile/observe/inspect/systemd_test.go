package inspect

import "testing"

func TestOutputOfOldHost(t *testing.T) {
	for text, want := range map[string]bool{"systemd 219": true, "systemd 252 (252.39-1)": false, "": false} {
		if got := (Facts{Systemd: systemdVersion(text)}).OldHost(); got != want {
			t.Errorf("%q counts as old: %t", text, got)
		}
	}
	got := clients("LISTEN 0 128 :::6443 :::*\nESTAB 0 0 ::ffff:192.0.2.1:6443 ::ffff:192.0.2.2:40000\n")["6443"]
	if len(got) != 1 || got[0] != "192.0.2.2" {
		t.Errorf("clients: %q", got)
	}
}
