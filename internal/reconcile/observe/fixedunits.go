package observe

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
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

			server, setting := serverOf(o.Facts[id], c)
			if server == "" || server == g.File.Spec.ControlPlaneEndpoint || "https://"+server == o.Facts[id].Server {
				continue
			}
			if to := o.controlPlaneAt(g, server); to != "" && to != id {
				groups.Add(model.FixedClient{Name: c.String(), Server: server, Hosts: model.SetOf(to), Blocks: true, Separate: true,
					Fix: "point " + plain.Line(setting) + " to a load balancer for all API servers, and restart " + c.String()}, string(id))
			}
		}
	}

	for client, nodes := range groups.All() {
		client.Name += " on " + lists.Abridge(nodes, ", ", 5)
		clients = append(clients, client)
	}
	return clients
}

// serverOf returns the host and port of the API server that a component uses, and the flag or file that has it.
func serverOf(f inspect.Facts, c model.Component) (server, setting string) {
	setting = "--master"
	address := edit.ReadArguments(f.Services[c].Argv).One("master")
	inUse := func(file inventory.File) bool { return file.Kubeconfig != nil && !file.Bootstrap }
	if file, found := lists.Find(f.Inventory.Components[c].Files, inUse); found && address == "" {
		setting = file.Path
		address = string(edit.InUse(file.Kubeconfig, edit.Server))
	}

	return edit.ServerURL(address).Host, setting
}
