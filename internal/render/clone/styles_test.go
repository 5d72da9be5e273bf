package clone

import (
	"strings"
	"testing"
)

func TestManifestOnOneLine(t *testing.T) {
	const text = `{"kind":"Pod","spec":{"containers":[{"image":"10.0.0.1/x","args":["--service-account-issuer","https://10.0.0.1:6443",` +
		`"--advertise-address=OWN"],"livenessProbe":{"httpGet":{"host":"OWN"}}}]}}`
	old, want := strings.ReplaceAll(text, "OWN", "10.0.0.1"), strings.ReplaceAll(text, "OWN", "10.0.0.2")
	p := Pair{From: Host{Address: "10.0.0.1"}, To: Host{Address: "10.0.0.2"}}
	if got, err := p.Manifest(old, nil); err != nil || got != want {
		t.Errorf("cloned: %v\n%s", err, got)
	}
	if got := (Moves{Own: Move{From: []string{"10.0.0.1"}, To: "10.0.0.2", Server: true}}).Config(old); got != want {
		t.Errorf("moved: %s", got)
	}
}
