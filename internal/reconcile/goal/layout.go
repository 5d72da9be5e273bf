package goal

import (
	"cmp"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
)

// LayoutOf returns the paths on a cluster's hosts.
func LayoutOf(file *spec.Cluster) (at layout.Layout) {
	origins := file.Spec.Origins()
	switch {
	case origins.AdoptedKubeadm():
		at = adoptedKubeadmLayout(file)
	case origins.Adopted():
		at = adoptedLayout(file, layout.Systemd())
		at.PKI.EtcdCAKeyOptional = !at.PKI.NoEtcdCAKey
	case origins.Kubeadm():
		at = layout.Kubeadm()
	default:
		at = layout.Systemd()
	}
	at.Origins, at.APIServer.OnlyHealthz = origins, !release.Readyz.In(file.Spec.Kubernetes.Version)
	return at
}

// adoptedLayout applies the paths, ports and unit names in spec.adopted.
func adoptedLayout(file *spec.Cluster, at layout.Layout) layout.Layout {
	if at.PKI.NoEtcdCAKey = file.Spec.Origins().EtcdUnmanaged(); at.PKI.NoEtcdCAKey {
		at.PKI.EtcdClient = at.PKI.Leaf(pki.APIServerEtcdClient)
	}
	a := file.Spec.Adopted
	at = at.With(a.Paths, a.Ports, a.Units)
	at.Etcd.Clients = file.Spec.EtcdListener(spec.EtcdClients)
	at.Etcd.Peers = file.Spec.EtcdListener(spec.EtcdPeers)
	at.PKI.Unencrypted, at.PKI.KeyElsewhere = file.Spec.Encryption.Provider == spec.EncryptionNone, file.Spec.PKI.CAKeyFile != ""
	at.PKI.EncryptionOptional = !at.PKI.Unencrypted
	return at
}

func adoptedKubeadmLayout(file *spec.Cluster) layout.Layout {
	own := layout.Kubeadm()
	at, ranges := adoptedLayout(file, own), spec.Ranges(file.Spec.Network.ServiceCIDR)
	if at.PKI.EtcdUnit = file.Spec.Adopted.EtcdUnit; !at.PKI.EtcdUnit && len(ranges) > 0 && ranges[0].Addr().Is6() {
		at.Etcd.Local = layout.Loopback6
	}
	if file.Spec.LoadBalancer.Kind != spec.LocalBalancer { // an adopted proxy is never overwritten or retired as quorate's own nginx
		at.Nginx, at.Units[model.Nginx] = own.Nginx, own.Units[model.Nginx]
	}
	return at
}

// HostLayout applies a host's entries in spec.adopted.hostPaths and hostUnits to the cluster's layout.
func HostLayout(at layout.Layout, a *spec.Adopted, host string) layout.Layout {
	if a == nil || len(a.HostPaths[host])+len(a.HostUnits[host]) == 0 {
		return at
	}
	return at.With(a.HostPaths[host], nil, a.HostUnits[host])
}

// On returns the goal for a step on a host, whose paths and unit names may differ from the cluster's.
func (g *Goal) On(id model.HostID) *Goal {
	if a := g.adopted(); a == nil || len(a.HostPaths)+len(a.HostUnits) == 0 {
		return g
	}

	own := *g
	own.clusterLayout = cmp.Or(g.clusterLayout, &g.Layout)
	own.Layout = HostLayout(*own.clusterLayout, g.adopted(), string(id))
	return &own
}

func (g *Goal) adopted() *spec.Adopted {
	if g.File == nil {
		return nil
	}
	return g.File.Spec.Adopted
}
