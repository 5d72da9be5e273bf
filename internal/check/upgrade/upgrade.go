package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// Report is the result of the checks.
type Report struct {
	From     []string `json:"from"` // the versions of the API servers
	To       string   `json:"to"`
	Findings Findings `json:"findings"`
	Route    []Stage  `json:"route,omitempty"`

	routeTo string // where Route ends
}

// Findings concern the whole cluster.
type Findings finding.List

// MarshalJSON encodes the findings with the field names of the released JSON format.
func (all Findings) MarshalJSON() ([]byte, error) {
	type one struct {
		Check string        `json:"check"`
		Level finding.Level `json:"level"`
		Seen  string        `json:"seen"`
		Fix   string        `json:"fix"`
	}
	return finding.JSON(all, func(f finding.Finding) one { return one{f.Check, f.Level, f.Problem, f.Fix} })
}

// Sources provides the data that the checks need in addition to an observation.
type Sources struct {
	// Get reads a path from the API server of a host.
	Get   func(ctx context.Context, on model.HostID, path string, params map[string]string) ([]byte, error)
	Hash  func(ctx context.Context, of model.HostID, revision int64) (etcd.Hash, error)
	On    func(model.HostID) host.Host // returns nil for a host that is not connected
	Place func(path string) string     // returns the file and line of a key in the cluster file

	// ProxyImage describes the kube-proxy image of a version if quorate's copy is known not to work. It may be nil.
	ProxyImage func(ctx context.Context, of release.Target) model.UnusableImage

	DryRunEviction func(ctx context.Context, on model.HostID, p kubeapi.Pod) (kubeapi.Refusal, error)
}

// checker holds the state of one run.
type checker struct {
	Report
	Sources
	etcd     string // the target etcd version
	ob       *observe.Observation
	targets  []release.Target
	explains bool // the report gets a route
}

// Run checks whether a cluster can be upgraded to a version. The report of an old cluster has the route.
func Run(ctx context.Context, ob *observe.Observation, to release.Target, from Sources) Report {
	return run(ctx, ob, to, from, false)
}

// Explain is like Run, with the route for any cluster.
func Explain(ctx context.Context, ob *observe.Observation, to release.Target, from Sources) Report {
	return run(ctx, ob, to, from, true)
}

func run(ctx context.Context, ob *observe.Observation, to release.Target, from Sources, explain bool) Report {
	l := checker{Report: Report{From: ob.Versions(model.APIServer), To: to.Kubernetes}, Sources: from, etcd: to.Etcd, ob: ob}
	l.targets, l.explains = l.path(), explain || l.old()
	l.versions()
	l.systems()
	l.settings()
	l.hostSettings()
	l.configFiles(ctx)
	l.prerequisites()
	l.warnIfFailed("runtimes", l.runtimes(ctx))
	l.proxyImages(ctx)
	l.overrides()
	l.health()
	l.members(ctx)
	l.disks(ctx)
	if l.old() {
		l.membership()
	}
	l.Findings = append(l.Findings, pulls(ctx, ob, l.To, l.On)...)
	if serving := ob.Have.Serving(); len(serving) > 0 {
		l.contents(ctx, serving[0])
		for _, id := range serving {
			l.warnIfFailed("apis", l.deprecated(ctx, id))
		}
	}
	l.warnIfFailed("nodes", ob.API.Err)
	if finding.List(l.Findings).Sort(); l.explains {
		l.Route, l.routeTo = l.route(), l.To
	}
	if why := feature.UpgradeFrom.VersionRefusal(l.running()); why != "" && len(l.Route) > 0 { // the route has a stage for this
		l.Findings = slices.Insert(l.Findings, 0, finding.Finding{Level: finding.Error, Check: "version", Problem: why,
			Fix: "upgrade manually to " + release.Upgrades.String() + " first"})
	}
	return l.Report
}

// contents checks the cluster's objects.
func (l *checker) contents(ctx context.Context, on model.HostID) {
	l.warnIfFailed("drains", l.drains(ctx, on))
	if l.ob.Have.Origins.AdoptedKubeadm() { // its add-ons are edited rather than rendered
		l.warnIfFailed("gates", l.adoptedProxy(ctx, on))
		l.warnIfFailed("coredns", l.adoptedDNS(ctx, on))
	}
	if len(l.From) > 0 && release.Minor(l.From[0]) != release.Minor(l.To) {
		l.warnIfFailed("objects", cmp.Or(l.unstable(ctx, on), l.definitions(ctx, on), l.policies(ctx, on)))
		l.warnIfFailed("agents", l.agents(ctx, on))
		l.warnIfFailed("apis", l.ingresses(ctx, on))
		l.warnIfFailed("master", l.master(ctx, on))
		l.warnIfFailed("volumes", l.inTreeVolumes(ctx, on))
	}
	l.warnIfFailed("webhooks", l.webhooks(ctx, on))
}

// Begins reports whether the desired Kubernetes version is newer than that of every API server, or the desired etcd minor version newer
// than that of every member. An upgrade in progress is not checked again, because continuing it is usually the best fix.
func Begins(ob *observe.Observation) bool {
	api, etcd, to := ob.Versions(model.APIServer), ob.Versions(model.Etcd), ob.Goal.File.Spec.Kubernetes.Version
	if older := ob.Goal.File.Spec.Emulated(); older != "" {
		to = release.Emulating(to, older)
	}
	return len(api) > 0 && release.Compare(to, api[len(api)-1]) > 0 ||
		len(etcd) > 0 && release.Minor(ob.Goal.Artifacts.Versions.Etcd) > release.Minor(etcd[len(etcd)-1])
}

func (l *checker) note(level finding.Level, check, fix, format string, args ...any) {
	(*finding.List)(&l.Findings).Addf(level, check, fix, "%s", plain.Line(fmt.Sprintf(format, args...)))
}

// warnIfFailed records a warning that a check could not be run, unless err is nil.
func (l *checker) warnIfFailed(check string, err error) {
	if err != nil {
		l.note(finding.Warning, check, "see `quorate status`, then check again", "%s could not be checked: %v", check, err)
	}
}

// some sorts names and formats the first ten.
func some(names []string) string {
	slices.Sort(names)
	return lists.Abridge(names, ", ", 10)
}

// WithRouteOf adds the route of a report for a later version.
func (r Report) WithRouteOf(later Report) Report {
	r.Route, r.routeTo = later.Route, later.To
	return r
}

// Text renders the report.
func (r Report) Text() string {
	head := fmt.Sprintf("Kubernetes %s to %s\n", cmp.Or(plain.Line(strings.Join(r.From, ", ")), "(version unknown)"), r.To)
	if len(r.Route) == 0 {
		return head + finding.Text(r.Findings)
	}
	if r.routeTo != r.To {
		head += fmt.Sprintf("%s\nThis version is no longer maintained. The route to %s:\n", finding.Text(r.Findings), r.routeTo)
	}
	when, how := "To upgrade", "It starts once no error is left."
	if r.old() {
		how = "It stops before the first version with an error."
	}
	if r.Route[len(r.Route)-1].Manual {
		return head + routeText(r.Route)
	}
	if r.Route[0].Manual {
		when = "At " + release.Upgrades.String()
	}
	return head + routeText(r.Route) + fmt.Sprintf("%s, set kubernetes.version to %s and run `quorate apply`. %s\n", when, r.routeTo, how)
}
