package observe

import (
	"net/url"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// unitClients returns the hand-written units that use another host's API server directly. The route of a host's kubelet is assessed
// separately, and so stands for those that share it.
func (o *Observation) unitClients(g *goal.Goal) (clients []model.FixedClient) {
	var groups lists.Groups[model.FixedClient, string]
	for _, id := range g.IDs() {
		for _, c := range inventory.Clients {
			if !g.Layout.Origins.Cloned(c) || g.Host(id).Services[c] == nil {
				continue
			}

			for _, f := range o.Facts[id].Inventory.Components[c].Files {
				server := serverOf(f)
				if server == "" || server == g.File.Spec.ControlPlaneEndpoint || "https://"+server == o.Facts[id].Server {
					continue
				}
				if to := o.controlPlaneAt(g, server); to != "" && to != id {
					groups.Add(model.FixedClient{Name: c.String(), Server: server, Hosts: model.SetOf(to), Blocks: true,
						Separate: !strings.HasSuffix(server, ":"+g.Layout.APIServer.Port),
						Fix:      "point " + plain.Line(f.Path) + " to a load balancer for all API servers, and restart " + c.String()}, string(id))
				}
			}
		}
	}

	for client, nodes := range groups.All() {
		client.Name += " on " + lists.Abridge(nodes, ", ", 5)
		clients = append(clients, client)
	}
	return clients
}

// serverOf returns the host and port in a kubeconfig that is in use, or "" for any other file.
func serverOf(f inventory.File) string {
	if f.Kubeconfig == nil || f.Bootstrap {
		return ""
	}

	u, err := url.Parse(string(edit.InUse(f.Kubeconfig, edit.Server)))
	if err != nil {
		return ""
	}
	return u.Host
}
