package step_test

import "quorate.dev/quorate/internal/model"

// versioned is what happens in scenes of upgrades.
func versioned(c *model.Cluster, w model.Cluster, words []string) {
	id := model.HostID(words[1])
	edit := func(change func(*model.Host)) { c.Edit(id, change) }
	switch words[0] {
	case "version", "older": // the file says 1.36.3 and etcd 3.6.8 now; or the other way round
		for v := range model.NumComponents {
			edit(func(h *model.Host) {
				to := w.Hosts[id]
				is, shall := "v1.35.2", "v1.36.3"
				switch {
				case h.Components[v].Running.Is(""), v == model.Nginx, v == model.PodNetwork, v == model.Containerd:
					return
				case v == model.Etcd:
					is, shall = "3.6.6", "3.6.8"
				}
				if words[0] == "older" {
					is, shall = shall, is
				}
				h.Components[v].Version = is
				to.Components[v].Version, to.Components[v].Running = shall, model.Is(shall)
				to.Binaries = model.Is("other")
				w.Put(id, to)
			})
		}
	case "outdated":
		c.Addons[words[1]] = model.Valid("older")
	case "ahead": // an upgrade has come as far as this control plane, and the file has the old version again
		for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler} {
			for _, cp := range w.Critical() {
				c.Edit(cp, func(h *model.Host) { h.Components[v].Version = "v1.35.2" })
				w.Edit(cp, func(h *model.Host) { h.Components[v].Version = "v1.35.2" })
			}
			edit(func(h *model.Host) { h.Components[v].Version, h.Components[v].Running = "v1.36.3", model.Is("newer") })
		}
	}
}
