package inspect

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// UnitFlags reads the flags of an adopted etcd unit, or returns nil if the host has none. It uses the unit's files, because the process
// has only the flags that it was started with.
func (f Facts) UnitFlags(frames map[string]string, at layout.Layout) edit.Flags {
	w := service.ReadWritten(frames["unit "+at.Service(model.Etcd)], func(p string) (string, bool) {
		text, there := f.Files[p]
		return string(text), there
	})
	if len(w.Files) == 0 {
		return nil
	}
	u, err := w.Unit(model.Etcd.String())
	if err != nil { // quorate adopt has reported this
		return nil
	}
	return u.Flags()
}

// InitialPeers returns the peer URLs in the --initial-cluster flag of the host's adopted etcd unit.
func (f Facts) InitialPeers() (urls []string) {
	for _, member := range f.EtcdFlags.List("initial-cluster") {
		_, url, _ := strings.Cut(member, "=")
		urls = append(urls, url)
	}
	return urls
}

// readProxy fills in the state of a worker's adopted proxy. It may be a static pod or a unit of any name, so it counts as
// running when something listens on the API servers' port.
func (f *Facts) readProxy(at layout.Layout) {
	text, installed := f.Files[at.Nginx.Config]
	listens := slices.ContainsFunc(f.Listeners, func(l Listener) bool { return l.Port == at.APIServer.Port })
	f.Services[model.Nginx], f.Backends = service.State{Installed: installed, Up: installed && listens}, nil
	config, err := edit.ReadBalancer(string(text))
	if err != nil { // without backends the worker counts as cut off
		return
	}
	for _, pool := range config.Pools() {
		for _, server := range pool.Servers {
			if strings.HasSuffix(server.Address, ":"+at.APIServer.Port) {
				f.Backends = append(f.Backends, server.Address)
			}
		}
	}
}

// hideUnusedUnits forgets the control plane's units on a host that was adopted without them. Packages and guides install them on workers.
func (f *Facts) hideUnusedUnits(g *goal.Goal, id model.HostID) {
	if g.Host(id).Origin != model.FoundUnits || !g.Layout.Origins.Cloned(model.Kubelet) {
		return
	}

	for _, c := range []model.Component{model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler} {
		if !g.File.Runs(string(id), c) && !f.Up(c) {
			delete(f.Services, c)
		}
	}
}
