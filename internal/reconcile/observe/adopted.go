package observe

import (
	"net"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"slices"
	"strings"
)

// originOf returns who set up a host. For a removed host, that follows from whether this file or an earlier one lists it as adopted. A
// cloned host has the origin of its original.
func (o *Observation) originOf(g *goal.Goal, id model.HostID) model.Origin {
	if h, wanted := g.Hosts[id]; wanted {
		return h.Origin
	}
	if d, _ := o.API.Left(id); d.Found && !o.Facts[id].Ours() || g.Layout.Origins.Cloned(model.Kubelet) {
		return max(g.Layout.Origins[model.Kubelet], model.FoundPods) // an adopted origin, even if the file no longer has spec.adopted
	}
	return g.File.OriginOf(string(id), o.Facts[id].Ours())
}

// noteAdoption adds what only adopted hosts and clusters have, once the rest of a host's state is known.
func noteAdoption(h *model.Host, g *goal.Goal, f inspect.Facts) {
	switch {
	case h.Origin == model.Elsewhere: // quorate does not log in to it, so it needs no marker file
		h.KubeletServer = model.Is(f.Server)
		return
	case h.Origin.Found():
		noteAdoptedHost(h, f)
	case g.Layout.Origins.Adopted():
		h.Marked = model.Is(f.Marker != "")
	}
	if g.Layout.Origins.Cloned(model.APIServer) {
		acceptCertificate(h)
	}
}

func noteAdoptedHost(h *model.Host, f inspect.Facts) {
	h.Marked = model.Is(f.Marker != "")
	if h.KubeletServer = model.Is(f.Server); f.Data && f.EtcdFlags != nil { // quorate never bootstraps an adopted unit
		h.Etcd.Bootstrapped = model.Is(true)
	}
	if h.Roles.Node() && len(f.KubeletFiles.Lost)+len(f.KubeletFiles.Custom) > 0 {
		h.Components[model.Kubelet].Running = model.Is("").Because("its files are gone, and are written again")
		h.Via = model.Is(model.Route{})
	}
	if h.Roles != 0 {
		return
	}
	if f.Server != "" { // it was removed from the file, but still has adopted components
		h.Clean = model.Is(false)
	}
	if h.Clean.Is(true) { // the remaining runtime and packages are unmanaged
		for v := range h.Components {
			h.Components[v] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
		}
	}
}

// acceptCertificate takes the certificate of a hand-written API server as it is. quorate adds no endpoint to it, and curl rejects some
// that Kubernetes accepts, so no step may wait for that test.
func acceptCertificate(h *model.Host) {
	if h.Ready.Is(true) {
		h.ServesName = model.Is(true)
	}
}

// becomesWorker computes model.Host.BecomesWorker.
func becomesWorker(h *model.Host, g *goal.Goal, id model.HostID, f inspect.Facts) bool {
	adopted := h.Origin.Found() || g.Layout.Origins.Cloned(model.Kubelet)
	isWorker := h.Up() && h.Roles == model.Worker && h.LeftOut == "" && f.Services[model.Kubelet].Installed
	if !adopted || !isWorker {
		return false
	}

	hasRole := h.Runs(model.APIServer) || f.Services[model.APIServer].Installed || h.Etcd.Member.Not(model.NoMember)
	return f.Demoting || (hasRole && !needsOwnServer(g, id, f))
}

// needsOwnServer reports whether a node may have no route to the endpoint without its own API server.
func needsOwnServer(g *goal.Goal, id model.HostID, f inspect.Facts) bool {
	name, port, _ := net.SplitHostPort(g.Base.Endpoint())

	switch g.File.Spec.LoadBalancer.Kind {
	case spec.LocalBalancer:
		return true
	case spec.NginxBalancer:
		return g.Host(id).Services[model.Nginx] == nil
	case spec.ExternalBalancer:
		isOwn := func(address string) bool { return inspect.Loopback(address) || address == g.Host(id).Node.Address }
		if inspect.Loopback(name) && port != g.Layout.APIServer.Port { // only a kubelet that uses the proxy shows that there is one
			return !strings.HasSuffix(strings.TrimSuffix(f.Server, "/"), ":"+port)
		}
		return port == g.Layout.APIServer.Port && (isOwn(name) || slices.ContainsFunc(f.EndpointAt, isOwn))
	}
	return false
}
