package goal

import "quorate.dev/quorate/internal/model"

// systemdHost is a host on which quorate installs everything as systemd units.
type systemdHost struct{}

func (systemdHost) prepare(*Goal, *Host, HostTraits)            {}
func (systemdHost) complete(g *Goal, h *Host, seen HostTraits)  { g.wantInstalled(h, seen) }
func (systemdHost) route(*Goal, *Host, model.Host, *model.Host) {}

// wantInstalled adds the images and settings of a host on which quorate installs everything.
func (g *Goal) wantInstalled(h *Host, seen HostTraits) {
	h.Joins, h.Images, h.interimCerts = true, g.ImageNames(h.Inputs), seen.Addresses.interim(h)
	if !h.Node.LoadBalancer {
		socket := h.Inputs.Layout.Containerd.Endpoint()
		h.System.Files = append(h.System.Files, ownFile(g.Layout.Own.Crictl, "runtime-endpoint: "+socket+"\nimage-endpoint: "+socket+"\n"))
	}
}
