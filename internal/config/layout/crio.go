package layout

import "quorate.dev/quorate/internal/model"

// WithCRIO returns the layout of a host whose kubelet uses CRI-O. quorate neither installs nor configures CRI-O, so only the paths needed
// to observe it are set.
func (l Layout) WithCRIO() Layout {
	const root = "/var/lib/containers"
	l.CRIO = true
	l.Units[model.Containerd] = "crio"
	l.Containerd.Config, l.Containerd.Socket = "/etc/crio/crio.conf", "/run/crio/crio.sock"
	l.Containerd.Root, l.Containerd.Images = root, root+"/storage/overlay-images/images.json"
	return l
}

// WithRuntime returns the layout of a host whose criSocket is endpoint; "" means quorate's containerd. It reports false if the runtime is
// not supported.
func (l Layout) WithRuntime(endpoint string) (Layout, bool) {
	if endpoint == "" || l.Containerd.Is(endpoint) {
		return l, true
	}
	with := l.WithCRIO()
	return with, with.Containerd.Is(endpoint)
}
