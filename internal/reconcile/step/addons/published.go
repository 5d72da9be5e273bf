package addons

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
)

// documents maps each add-on to the fields of model.Published that it writes.
var documents = map[string][]func(*model.Published) *model.Known[string]{
	addon.AddonClusterInfo: {clusterInfo},
	addon.AddonKubeadm:     {clusterInfo, func(p *model.Published) *model.Known[string] { return &p.KubeadmConfig }},
	addon.AddonKubeProxy:   {func(p *model.Published) *model.Known[string] { return &p.KubeProxy }},
}

func clusterInfo(p *model.Published) *model.Known[string] { return &p.ClusterInfo }

// HasOtherServer reports whether one of an add-on's ConfigMaps has a server other than the desired one.
func HasOtherServer(name string, have, want model.Published) bool {
	return slices.ContainsFunc(documents[name], func(of func(*model.Published) *model.Known[string]) bool {
		return model.Differs(*of(&have), *of(&want))
	})
}

// publishes sets the servers that the ConfigMaps have once the add-on is applied.
func publishes(name string, to *model.Published, want model.Published) {
	for _, of := range documents[name] {
		if of(&want).Known() {
			*of(to) = *of(&want)
		}
	}
}

// everybodyReaches is the precondition for changing ConfigMaps that all nodes read: every reachable node has its node-local load
// balancer.
func (s Addon) everybodyReaches(c model.Cluster) error {
	if err := s.EndpointWorks(c); err != nil || !precond.WantsLocalLB(s.Want) {
		return err
	}
	for _, id := range c.IDs() {
		if h := c.Hosts[id]; h.Up() && h.Roles.Node() && h.Node.Registered.Is(true) && !h.HasLocalLB() {
			return fmt.Errorf("the node-local load balancer on %s, which the endpoint resolves to there, is not running yet", id)
		}
	}
	return nil
}
