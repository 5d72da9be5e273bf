package rotate

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

func TestCalicoUpdatesItsOwnCopy(t *testing.T) {
	var where lists.Groups[string, model.HostID]
	where.Add("/etc/cni/net.d/calico-kubeconfig", "cp1")
	where.Add("/etc/mine.pem", "cp1")
	notes := copyNotes(&where, model.KubernetesCA, "so act")
	if len(notes) != 2 || !strings.HasPrefix(notes[0], "Calico updates") || !strings.HasSuffix(notes[1], "so act: /etc/mine.pem on cp1") {
		t.Errorf("got %q", notes)
	}
}
