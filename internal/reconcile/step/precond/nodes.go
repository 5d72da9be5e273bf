package precond

import (
	"errors"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

// PodsRun reports whether the pods on a node can become ready, and be reported as such. The kubelet on a control plane node needs its
// local API server for that.
func PodsRun(h model.Host) bool {
	return h.Up() && h.Node.Ready.Is(true) && (!h.Roles.Has(model.ControlPlane) || h.Runs(model.APIServer) && h.Ready.Is(true))
}

// Through is the precondition of steps that use the host's API server.
func (o Host) Through(c model.Cluster) error {
	if err := o.Reach(c); err != nil {
		return err
	}
	if h := c.Hosts[o.ID]; !h.Runs(model.APIServer) || !h.Ready.Is(true) {
		return NoAPI(c, "")
	}
	return nil
}

// AfterAPI makes a control plane node start its API server first while none responds. Starting a runtime and unpacking images would take
// CPU and disk from etcd's first election and the API server's startup, and nothing needs them yet, unless those components are static
// pods.
func (o Host) AfterAPI(c model.Cluster) error {
	if !HasPods(o.Want) && o.Want.Roles.Has(model.ControlPlane) && len(c.Serving()) == 0 {
		return NoAPI(c, " yet; its local one must start first")
	}
	return nil
}

// Undrained reports whether a host may still run pods that its kubelet can terminate gracefully, even if quorate cannot reach the host.
// If the host is down, or its kubelet cannot reach the API, the cluster reschedules them by itself. A drain that has begun continues
// while the kubelet reports, because many evictions at once can make it not Ready for a while.
func (o Host) Undrained(h model.Host) bool {
	ends := h.Up() && (!h.Node.Ready.Is(false) || h.Node.Faltering) && h.Runs(model.Kubelet) || !h.Up() && h.Node.Ready.Is(true)
	return ends && h.Node.Registered.Is(true) && !h.Node.Drained.Is(true)
}

func (o Host) OthersTakePods(c model.Cluster) bool {
	for id, other := range c.Hosts {
		if id != o.ID && other.Roles.Node() && other.Node.Registered.Is(true) {
			return true
		}
	}
	return false
}

// ShowsOther reports whether a serving API server presents a certificate that is not valid for the endpoint.
func ShowsOther(h *model.Host) bool {
	return h.Runs(model.APIServer) && h.Ready.Is(true) && h.ServesName.Is(false)
}

// StandsAlone reports whether a kubelet must first run, as a static pod, the API server that it will register with. It retries every few
// seconds once that is serving, and only ConfigureNode waits for it.
func StandsAlone(h, want *model.Host) bool {
	return want.Components[model.APIServer].Pod && !h.Node.Configured.Is(true)
}

// HasPods reports whether a host's kubelet is to run control plane components as static pods. The runtime, the images and the kubelet
// then come first.
func HasPods(want *model.Host) bool {
	return slices.ContainsFunc(want.Components[:], func(s model.ComponentState) bool { return s.Pod })
}

// PodReady is the precondition of every static pod.
func (o Host) PodReady(h model.Host) error {
	if err := o.RuntimeReady(h); err != nil {
		return err
	}
	if !h.Runs(model.Kubelet) {
		return errors.New("the kubelet, which runs it, is not running there yet")
	}
	return nil
}

// RuntimeReady requires a running container runtime, and the host's images. A hand-written kubelet may use a runtime that quorate does
// not observe, such as cri-dockerd.
func (o Host) RuntimeReady(h model.Host) error {
	unobserved := h.Origin == model.FoundUnits && o.Want.Components[model.Containerd].Disk.Or("") == ""
	if err := ContainerdRuns(h); err != nil && !unobserved {
		return err
	}
	if !model.Same(h.Images, o.Want.Images) {
		return errors.New("its images are not imported yet")
	}
	return nil
}

func ContainerdRuns(h model.Host) error {
	if !h.Runs(model.Containerd) {
		return errors.New("its container runtime is not running yet")
	}
	return nil
}

// MayRun reports whether a component is or may be running, or is a static pod with a manifest, which the kubelet keeps restarting.
func MayRun(h *model.Host, v model.Component) bool {
	return !h.Components[v].Running.Is("") || h.Components[v].Pod
}

// RepointsKubelet reports whether a running kubelet, whose kubeconfig quorate does not render, is to use another server. That holds for one
// that uses a server directly, an unmanaged load balancer or a former endpoint, and for that of a promoted worker.
func RepointsKubelet(c model.Cluster, have, want *model.Host) bool {
	if !c.Origins.Adopted() || !want.Components[model.Kubelet].Disk.Is(service.AsFound) || !have.Runs(model.Kubelet) {
		return false
	}
	to, from := want.Via.Or(model.Route{}).Kind, have.Via.Or(model.Route{}).Kind
	other := model.Differs(have.KubeletServer, want.KubeletServer)
	moves := to == model.LocalBalancer || to == model.SharedAddress || to == model.FixedServer && other
	promoted := c.Origins.AdoptedKubeadm() && to == model.OwnServer && from == model.FixedServer
	return promoted || moves && (from == model.FixedServer || from == model.SharedBalancer || other)
}
