package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestUnitThatUsesAnotherHostsAPIServer(t *testing.T) {
	const kubelets = "https://192.0.2.2:6443"
	for server, want := range map[string]string{
		"https://192.0.2.3:6443": "kube-scheduler on cp1 reaches the API only at 192.0.2.3:6443, the address of cp3",
		"https://192.0.2.1:6443": "",
		"https://127.0.0.1:8443": "",
		kubelets:                 "",
	} {
		g := observetest.Three(t).Goal(t)
		g.Layout.Origins = model.AllOf(model.FoundUnits)
		f := inspect.Facts{Server: kubelets}
		f.Inventory.Components[model.Scheduler].Files = []inventory.File{
			{Path: "/srv/login", Kubeconfig: testenv.Must(kubeconfig.Kubeconfig("c", "u", server, nil, nil, nil))}}
		o := &Observation{Goal: g, Facts: hostFacts{"cp1": f}}

		if got := strings.Join(lists.Map(o.unitClients(g), model.FixedClient.Problem), "; "); got != want {
			t.Errorf("%s: got %q, want %q", server, got, want)
		}

		f.Services = map[model.Component]service.State{model.Scheduler: {Argv: []string{"kube-scheduler", "--master", "127.0.0.1:8080"}}}
		o.Facts["cp1"] = f
		if got := o.unitClients(g); len(got) > 0 {
			t.Errorf("--master does not override %s: %v", server, got)
		}
	}
}
