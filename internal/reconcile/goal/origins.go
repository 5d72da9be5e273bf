package goal

import (
	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
)

// policy is the part of a goal that differs with the origin of the cluster.
type policy struct {
	// added and adopted complete a host whose services are rendered: one that quorate sets up, and one that it took over.
	added, adopted func(*Goal, *Host, HostTraits)
	// route completes the route by which a host's kubelet is to reach the API, once the host is observed.
	route func(g *Goal, h *Host, is model.Host, want *model.Host)
	// needed are the binaries and images that quorate uploads to nodes.
	needed func(*spec.Cluster) artifact.Needed
}

func policyOf(file *spec.Cluster) policy {
	created := policy{added: (*Goal).ownHost, needed: flavourArtifacts}
	kubeadm := policy{(*Goal).addedToKubeadm, (*Goal).adoptedFromKubeadm, (*Goal).keepRoute, flavourArtifacts}
	units := policy{(*Goal).clonedHost, (*Goal).handmadeHost, (*Goal).keepHandmade, upgradeArtifacts}
	return [model.NumOrigins]policy{
		model.OwnUnits: created, model.OwnPods: created, model.FoundPods: kubeadm, model.FoundUnits: units,
	}[file.Spec.Origins()[model.Kubelet]]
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
