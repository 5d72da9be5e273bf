package adopt

import "testing"

func TestOnlyTheFirstCNIConfigurationCounts(t *testing.T) {
	for other, want := range map[string]string{"05-other.conf": "", "05-other.conf.bak": "calico", "99-other.conf": "calico"} {
		if got := networkPlugin(map[string]string{other: `{"type": "other"}`, "10-net.conflist": `{"type":"calico"}`}); got != want {
			t.Errorf("beside %s: got %q", other, got)
		}
	}
}
