package nodes

import (
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	pods, units := layout.Kubeadm(), layout.Systemd()
	pods.Origins, units.Origins = model.AllOf(model.FoundPods), model.AllOf(model.FoundUnits)
	pods.Origins[model.Etcd] = model.FoundUnits
	shelltest.Check(t,
		cleanScript(layout.Kubeadm(), model.OwnPods),
		cleanScript(pods, model.FoundPods),
		cleanScript(units, model.FoundUnits),
		demoteScript(pods, inventory.Inventory{}),
	)
}
