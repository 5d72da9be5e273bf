package observe

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// adoptedCluster is what all adopted clusters have in common.
type adoptedCluster struct{ createdUnits }

// foreignCert accepts any certificate, because the signer of an adopted cluster's kubelets is unknown.
func (adoptedCluster) foreignCert(*x509.Certificate, []byte, string) string { return "" }

func (adoptedCluster) joinedByOthers(*Observation) bool { return true }

func (adoptedCluster) takeOver(names, _ string) string {
	return "run quorate adopt again, or add " + names + " to spec.adopted.hosts and to spec.hosts:"
}

func (adoptedCluster) caKeyAdvice() string {
	return ", or set spec.pki.caKeyFile to a copy on this machine"
}

// noSwap refuses every swap, because an address in an adopted file could mean either member.
func (adoptedCluster) noSwap(*goal.Goal) string {
	return "the members of an adopted cluster cannot take each other's addresses"
}

// stayBehind finds such clients only with an external load balancer.
func (adoptedCluster) stayBehind(o *Observation) (notes []string) {
	if o.Goal.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer {
		return nil
	}
	for _, e := range o.Goal.File.Spec.FormerEndpoints {
		if users := o.Configured(e); len(users) > 0 {
			notes = append(notes, fmt.Sprintf("still configured to use %s: %s. quorate does not switch them to %s: "+
				"change the server in each, restart the kubelets, and run kubectl -n kube-system rollout restart daemonset/kube-proxy before %s "+
				"is removed", e, strings.Join(users, ", "),
				o.Goal.File.Spec.ControlPlaneEndpoint, e))
		}
	}
	return notes
}

// addedHost is a host that quorate adds to an adopted cluster.
type addedHost struct{ ownHost }

func (addedHost) complete(h *model.Host, f inspect.Facts) { h.Marked = model.Is(f.Marker != "") }

// adoptedHost is a host whose existing components are expected.
type adoptedHost struct{ ownHost }

func (o adoptedHost) portAdvice(v model.Component) string {
	if !slices.Contains(model.Balancers, v) {
		return o.ownHost.portAdvice(v)
	}
	return ", and clients may be reaching the API through it: use another port in controlPlaneEndpoint, and list the current endpoint in " +
		"formerEndpoints"
}

func (adoptedHost) system(want *goal.Host, f inspect.Facts) model.Known[model.Installed] {
	if want.System.HostsBlock != "" {
		return settings(want, f)
	}
	return want.System.State()
}

func (adoptedHost) obstacle(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	firm, _ := onlyWorker(g, o, id, f)
	return firstObstacle(g, o, id, f, firm)
}

func (adoptedHost) leftOut(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	_, left := onlyWorker(g, o, id, f)
	return left
}

func (adoptedHost) unready(*goal.Goal, *Observation, model.HostID, inspect.Facts) []string {
	return nil
}

func (adoptedHost) complete(h *model.Host, f inspect.Facts) {
	h.Marked = model.Is(f.Marker != "")
	if h.KubeletServer = model.Is(f.Server); f.Data && f.EtcdFlags != nil { // quorate never bootstraps an adopted unit
		h.Etcd.Bootstrapped = model.Is(true)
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
