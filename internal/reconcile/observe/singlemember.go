package observe

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// SoleFlag is a flag that is harmless only while no other host runs the component.
type SoleFlag struct {
	Component model.Component
	Name      string
	Value     bool
	Impact    string
}

// ForceNewCluster is the flag with which etcd is recovered manually.
var ForceNewCluster = SoleFlag{model.Etcd, "force-new-cluster", true, "its next start would remove all other etcd members"}

// SoleFlags are often left from a recovery, or from tuning a single control plane node.
var SoleFlags = []SoleFlag{
	ForceNewCluster,
	{model.ControllerManager, "leader-elect", false, "it would be active at the same time as another controller manager"},
	{model.Scheduler, "leader-elect", false, "it would be active at the same time as another scheduler"},
}

// In reports whether a command line has the flag with its harmful value.
func (s SoleFlag) In(argv []string) bool {
	is := false
	for _, f := range edit.ReadArguments(argv[min(1, len(argv)):]) {
		if f.Name == s.Name {
			value, err := strconv.ParseBool(f.Value)
			is = f.Bare && s.Value || err == nil && value == s.Value
		}
	}
	return is
}

func (s SoleFlag) String() string { return fmt.Sprintf("--%s=%t", s.Name, s.Value) }

// Fix says how to remove the harm.
func (s SoleFlag) Fix() string {
	return fmt.Sprintf("set --%s=%t in its manifest or unit, and let it restart", s.Name, !s.Value)
}

// soleElsewhere returns the settings on other hosts that keep a new host from joining them. A recovery removes etcd's by itself.
func soleElsewhere(g *goal.Goal, o *Observation, h *goal.Host, f inspect.Facts) (whys []model.Problem) {
	joined := f.Data || f.Bootstrapped || f.Services[model.APIServer].Installed || f.Files[g.Layout.PKI.Leaf(pki.APIServer).Cert] != nil
	if joined || o.recovering(g) {
		return nil
	}
	for _, s := range SoleFlags {
		for _, id := range o.IDs() {
			if h.Services[s.Component] != nil && s.In(o.Facts[id].Services[s.Component].Argv) {
				whys = append(whys, model.Problemf("%s on %s runs with %s, so %s", s.Component, id, s, s.Impact).
					WithFix("%s", s.Fix()))
			}
		}
	}
	if id, plain := plainPeer(o); plain && h.Services[model.Etcd] != nil {
		whys = append(whys, model.Problemf("the etcd member on %s has a peer URL without TLS, and quorate adds only members that use "+
			"TLS", id).
			WithFix("give the members peer certificates and https URLs (etcdctl member update) first"))
	}
	return whys
}

// plainPeer returns a host whose etcd member talks to its peers without TLS.
func plainPeer(o *Observation) (model.HostID, bool) {
	for _, id := range slices.Sorted(maps.Keys(o.Etcd.Members)) {
		if slices.ContainsFunc(o.Etcd.Members[id].PeerURLs, func(url string) bool { return strings.HasPrefix(url, "http://") }) {
			return id, true
		}
	}
	return "", false
}
