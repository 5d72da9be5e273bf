package model

// Origin describes who installed the components of a cluster, a host or etcd, and in which form. A host
// that quorate joined to an adopted cluster has one of quorate's own origins.
type Origin uint8

// The origins.
const (
	OwnUnits   Origin = iota // quorate writes systemd units
	OwnPods                  // quorate has kubeadm write static pods
	FoundPods                // adopted kubeadm pods: quorate edits only specific values
	FoundUnits               // adopted systemd units: quorate edits only specific flags
	Elsewhere                // unmanaged external etcd
	NumOrigins
)

// Origins gives each component its origin. Real clusters mix them: kubeadm's static pods often run beside an etcd that is a
// systemd unit.
type Origins [NumComponents]Origin

// Found reports whether the component was adopted rather than installed by quorate.
func (o Origin) Found() bool { return o >= FoundPods }

// Pod reports whether the component is one of kubeadm's pods.
func (o Origin) Pod() bool { return o == OwnPods || o == FoundPods }

// Cloned reports whether the component is an adopted systemd unit: quorate edits only specific flags, and a host that
// joins gets a clone of another host's unit.
func (of Origins) Cloned(v Component) bool { return of[v] == FoundUnits }

// AllOf returns Origins in which every component has the origin o.
func AllOf(o Origin) (of Origins) {
	for v := range of {
		of[v] = o
	}
	return of
}

// Adopted reports whether another tool or a person created the cluster. Marker files, bindings and the stored cluster file
// then come with the first change.
func (of Origins) Adopted() bool { return of[APIServer].Found() }

// Kubeadm reports whether kubeadm writes the control plane's manifests, and the cluster holds its configuration.
func (of Origins) Kubeadm() bool { return of[APIServer].Pod() }

// AdoptedKubeadm reports whether the cluster's kubeadm configuration was adopted: quorate edits it, and never generates it.
func (of Origins) AdoptedKubeadm() bool { return of[APIServer] == FoundPods }

// EtcdBesidePods reports whether etcd is an adopted unit beside kubeadm's static pods, as installers set it up.
func (of Origins) EtcdBesidePods() bool { return of.Cloned(Etcd) && of.Kubeadm() }

// EtcdUnmanaged reports whether quorate only queries etcd: it neither starts members nor adds or removes any.
func (of Origins) EtcdUnmanaged() bool { return of[Etcd] == Elsewhere }
