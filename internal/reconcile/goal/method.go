package goal

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
)

// Method is how quorate changes one component on one host. Package driver implements each.
type Method uint8

// The methods, in the order in which one step applies them.
const (
	NoMethod   Method = iota // the host does not run the component, or it is a member of an unmanaged etcd
	EditProxy                // quorate edits the servers of an adopted nginx or HAProxy
	EditUnit                 // quorate edits an adopted unit, or clones it for a new host
	EditPod                  // quorate edits the manifest of an adopted static pod
	KubeadmPod               // kubeadm writes the manifest of a static pod
	RenderUnit               // quorate writes a unit's files; there are none for a container runtime or kubeadm kubelet that it found
	NumMethods
)

// method chooses how a component of a host is changed.
func (g *Goal) method(h *Host, v model.Component) Method {
	switch svc, of := h.Services[v], g.Layout.Origins; {
	case svc == nil, v == model.Etcd && of.EtcdUnmanaged():
		return NoMethod
	case of.Cloned(v):
		return EditUnit
	case v == model.Nginx && h.Inputs.Proxy == component.AdoptedProxy:
		return EditProxy
	case svc.IsPod() && of.AdoptedKubeadm():
		return EditPod
	case svc.IsPod():
		return KubeadmPod
	}
	return RenderUnit
}
