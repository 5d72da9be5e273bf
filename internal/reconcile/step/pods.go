package step

import "quorate.dev/quorate/internal/model"

// ended records that a component was stopped permanently. One that was already stopped keeps its reason. A static pod also loses its
// manifest, since the kubelet would otherwise restart it.
func ended(h *model.Host, v model.Component) {
	u := &h.Components[v]
	if !u.Running.Is("") {
		u.Running = model.Is("")
	}
	if u.Pod {
		u.Disk, u.Version, u.Pod = model.Is(""), "", false
	}
}
