package goal

import (
	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
)

// policy is the part of a goal that differs with the origin of the cluster.
type policy struct {
	// layout adapts the flavour's layout to the cluster.
	layout func(*spec.Cluster, layout.Layout) layout.Layout
	// added and adopted complete a host whose services are rendered: one that quorate sets up, and one that it took over.
	added, adopted func(*Goal, *Host, HostTraits)
	// route completes the route by which a host's kubelet is to reach the API, once the host is observed.
	route func(g *Goal, h *Host, is model.Host, want *model.Host)
	// needed are the binaries and images that quorate uploads to nodes.
	needed func(*spec.Cluster) artifact.Needed
	// applyRenews leaves certificates to apply: the timer cannot tell which hand-written unit must restart for a new one.
	applyRenews bool
	// rendersEtcd means that the cluster file is enough to set up an etcd host.
	rendersEtcd bool
}

func policyOf(file *spec.Cluster) policy {
	created := policy{layout: flavourLayout, added: (*Goal).ownHost, needed: flavourArtifacts, rendersEtcd: true}
	kubeadm := policy{kubeadmLayout, (*Goal).addedToKubeadm, (*Goal).adoptedFromKubeadm, (*Goal).keepRoute, flavourArtifacts, false, false}
	units := policy{adoptedLayout, (*Goal).clonedHost, (*Goal).handmadeHost, (*Goal).keepHandmade, upgradeArtifacts, true, false}
	return [model.NumOrigins]policy{
		model.OwnUnits: created, model.OwnPods: created, model.FoundPods: kubeadm, model.FoundUnits: units,
	}[file.Spec.Origins()[model.Kubelet]]
}

func flavourLayout(_ *spec.Cluster, at layout.Layout) layout.Layout { return at }

// adoptedLayout has the paths, ports and unit names of spec.adopted.
func adoptedLayout(file *spec.Cluster, at layout.Layout) layout.Layout {
	if at.Origins.EtcdUnmanaged() {
		at.PKI.NoEtcdCAKey, at.PKI.EtcdClient = true, at.PKI.Leaf(pki.APIServerEtcdClient)
	}
	a := file.Spec.Adopted
	at = at.With(a.Paths, a.Ports, a.Units)
	at.PKI.Unencrypted, at.PKI.KeyElsewhere = file.Spec.Encryption.Provider == spec.EncryptionNone, file.Spec.PKI.CAKeyFile != ""
	return at
}

// kubeadmLayout is that of an adopted kubeadm cluster.
func kubeadmLayout(file *spec.Cluster, own layout.Layout) layout.Layout {
	at, ranges := adoptedLayout(file, own), spec.Ranges(file.Spec.Network.ServiceCIDR)
	if file.Spec.Adopted.EtcdUnit {
		at.PKI.EtcdUnit = true
	} else if len(ranges) > 0 && ranges[0].Addr().Is6() {
		at.Etcd.Local = layout.Loopback6
	}
	if file.Spec.LoadBalancer.Kind != spec.LocalBalancer { // an adopted proxy is never overwritten or retired as quorate's own nginx
		at.Nginx, at.Units[model.Nginx] = own.Nginx, own.Units[model.Nginx]
	}
	return at
}

// originOf is who has set a host up. A blank machine may have the name of an adopted host.
func (g *Goal) originOf(name string, seen HostTraits) model.Origin {
	switch {
	case !g.File.Spec.LogsInTo(name):
		return model.Elsewhere
	case g.File.IsFound(name) && !seen.Blank:
		return g.Layout.Origins[model.Kubelet]
	}
	return g.File.Spec.OwnOrigin()
}
