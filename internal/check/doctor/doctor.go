package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/check/health"
	"quorate.dev/quorate/internal/check/leads"
	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// Report is the diagnosis of a cluster.
type Report struct {
	Causes   Causes   `json:"causes"`
	Symptoms []string `json:"symptoms"` // the problems that status reports
	Unknown  []string `json:"unknown"`  // what could not be checked
	// Skipped is what cannot be checked without changing the cluster, such as the pod network of a node without pods.
	Skipped []string `json:"skipped"`
	// Events are recent Warning events. They are not findings, because their cause may be resolved, or affect only one workload.
	Events []string `json:"events"`
	// Logs and Leads are the evidence for a failure whose cause is not known.
	Logs  []leads.LogEntry `json:"logs"`
	Leads []leads.Lead     `json:"leads"`
	// Notes are about applications, and about cluster services that are starting or still have a replica.
	Notes []string `json:"notes"`
	// Pending are the steps by which an apply would repair or change a component, its credentials or an add-on.
	Pending []plan.About `json:"pending"`

	reported []origin // of all findings, including those that have become symptoms
	blockers []blocker
}

// origin is a check, and the host on which it has found something. The host is empty for the whole cluster.
type origin struct {
	check string
	host  model.HostID
}

// Causes are findings that no earlier finding explains.
type Causes []finding.Finding

// MarshalJSON encodes the causes with the field names of the released JSON format.
func (c Causes) MarshalJSON() ([]byte, error) {
	type cause struct {
		Check   string   `json:"check"`
		Host    string   `json:"host,omitempty"`
		Seen    string   `json:"seen"`
		Fix     string   `json:"fix"`
		Follows []string `json:"follows"`
	}
	return finding.JSON(c, func(f finding.Finding) cause {
		return cause{f.Check, f.Host, f.Problem, f.Fix, append([]string{}, f.Symptoms...)}
	})
}

const runApply = "run `quorate apply`"

// say records a finding of a check. Its fix has each command in backquotes, in order, and alternatives after "; or ".
type say func(on model.HostID, fix, format string, args ...any)

// record is like say for a whole finding. Judge sets its check, and makes it an error unless it has a level.
type record func(finding.Finding)

// manual records a finding whose fix is up to the operator.
func (found record) manual(on model.HostID, fix, format string, args ...any) {
	found(finding.Finding{Host: string(on), Problem: fmt.Sprintf(format, args...), Fix: fix})
}

// byApply records a finding whose fix begins with an apply.
func (found record) byApply(on model.HostID, fix, format string, args ...any) {
	found(finding.Finding{Host: string(on), Problem: fmt.Sprintf(format, args...), Fix: fix, ByApply: true})
}

// manual adapts a check whose fixes are up to the operator.
func manual(find func(*Seen, say)) func(*Seen, record) {
	return func(s *Seen, found record) { find(s, found.manual) }
}

// byApply adapts a check whose findings an apply repairs.
func byApply(find func(*Seen, say)) func(*Seen, record) {
	return func(s *Seen, found record) { find(s, found.byApply) }
}

// podCauses are the checks whose findings can make any pod fail.
const podCauses = "cgroup-driver node-files clock disk certificates runtime settings slow-disk service address"

// checks are in dependency order. A finding becomes a symptom of an earlier one on the same host whose check is listed in after.
// The part of a name after a slash is only for those lists, and is not reported.
var checks = []struct {
	name  string
	find  func(*Seen, record)
	after string
}{
	{model.MovedCheck, (*Seen).moves, ""},
	{model.ClockCheck, manual((*Seen).clocks), ""},
	{"disk", onHosts((*Seen).fullDisks), ""},
	{model.NodeFilesCheck, (*Seen).lostNodeFiles, ""},
	{"ca", risks("ca"), "clock"},
	{"ca", manual((*Seen).podsWithOldCA), "clock"},
	{"certificates", risks("certificates"), "node-files clock"},
	{"runtime", manual((*Seen).runtimes), "disk"},
	{"runtime", onHosts((*Seen).withoutCRI), "disk"},
	{model.SwapCheck, onHosts((*Seen).swap), ""},
	{"checkpoint", onHosts((*Seen).damagedCheckpoints), "disk"},
	{"cgroup-driver", onHosts((*Seen).cgroupDriver), "runtime"},
	{"token", byApply((*Seen).expiredTokens), ""},
	{"kubelet-certificate", risks("kubelet-certificate"), "node-files clock certificates token"},
	{model.FilesCheck, (*Seen).lostFiles, "node-files token"},
	{model.FilesCheck, (*Seen).lostManifests, "node-files moved"},
	{model.FilesCheck, manual((*Seen).lostUnits), "node-files moved"},
	{model.FilesCheck, onHosts((*Seen).kubeletFlags), "node-files"},
	{"version", manual((*Seen).kubeletVersions), ""},
	{"settings", (*Seen).settings, "node-files disk"},
	{"slow-disk", manual((*Seen).slowDisks), "disk"},
	{model.EtcdCheck, manual((*Seen).etcd), "moved disk slow-disk"},
	{"etcd-data", (*Seen).damagedData, ""},
	{"force-new-cluster", onHosts((*Seen).forcesNewCluster), ""},
	{model.ManifestCheck, manual((*Seen).secondManifests), ""},
	{"service", (*Seen).services, "swap cgroup-driver node-files files moved manifest etcd-data " +
		"clock disk certificates runtime token kubelet-certificate slow-disk etcd settings service"},
	{model.DropInCheck, manual((*Seen).dropIns), ""},
	{"registration", byApply((*Seen).unregisteredNodes), "node-files clock certificates runtime token kubelet-certificate service"},
	{health.LeaderCheck, unhealthy(health.LeaderCheck), "node-files clock disk certificates files slow-disk etcd settings service leader"},
	{"address", manual((*Seen).addresses), "moved"},
	{"addon/proxy", manual((*Seen).deletedProxy), ""},
	{"addon/dns", manual((*Seen).deletedDNS), ""},
	{"addon/dns", unhealthy(health.DNSCheck), ""},
	{"pod-config", manual((*Seen).deletedConfiguration), ""},
	{"pod/proxy", manual(failingPods(kubeapi.IsKubeProxy)), podCauses},
	{"pod/plugin", manual(failingPods(kubeapi.IsNetworkPlugin)), podCauses + " pod/proxy"},
	{"network-plugin", (*Seen).plugins, "runtime pod/proxy pod/plugin"},
	{nodeCheck, manual((*Seen).unwellNodes), podCauses + " swap checkpoint token kubelet-certificate files version moved registration " +
		"drop-in manifest etcd network-plugin pod/proxy pod/plugin node"},
	{"rbac", manual((*Seen).deletedAdminRole), ""},
	{"pod-address", manual((*Seen).sharedAddresses), ""},
	{"forward", manual((*Seen).forwardPolicies), ""},
	{"dns-loop", manual((*Seen).dnsLoop), ""},
	{model.WebhookCheck, manual((*Seen).deadWebhooks), ""},
	{"admission", manual((*Seen).brokenAdmission), "webhook"},
	{"conversion", manual((*Seen).brokenConversions), ""},
	{"service-cidr", manual((*Seen).fullServiceCIDRs), ""},
	{"masquerade", manual((*Seen).masquerading), "service"},
	{"host-port", manual((*Seen).hostPorts), ""},
	{"hairpin", manual((*Seen).hairpins), ""},
	{"kubeconfig", manual((*Seen).oldKubeconfig), ""},
	{"etcd-clients", risks("etcd-clients"), ""},
	{"worker-keys", risks("worker-keys"), ""},
	{"roll", risks("roll"), ""},
	{"timer", risks("timer"), "node-files clock disk"},
	{"backup", risks("backup"), "node-files disk timer"},
	{"history", risks("history"), "node-files disk"},
	{health.PodCreationCheck, unhealthy(health.PodCreationCheck), "webhook admission"},
	{"pod/dns", manual(failingPods(kubeapi.IsDNS)), podCauses + " pod/proxy pod/plugin network-plugin"},
	{podnetwork.Check, (*Seen).podNetwork, "node-files clock disk certificates runtime settings service address dns-loop " +
		"pod-network pod/proxy pod/plugin"},
	{"pod", manual(failingPods(isOrdinary)), podCauses + " pod/proxy pod/plugin network-plugin"},
	{health.ProxyCheck, (*Seen).kubeProxies, "node-files files clock disk certificates runtime settings service pod pod/proxy"},
	{health.ControllerCheck, unhealthy(health.ControllerCheck), "service settings leader"},
	{"taints", manual((*Seen).taints), ""},
	{health.ServiceCheck, unhealthy(health.ServiceCheck), podCauses + " node network-plugin leader controller webhook admission taints " +
		"addon/proxy pod-config dns-loop pod-network pod pod/dns pod/proxy pod/plugin kube-proxy cluster-service"},
	{health.APIServiceCheck, unhealthy(health.APIServiceCheck), ""},
	{"service/stalled", manual((*Seen).stalledServices), anyCheck},
	{"version", (*Seen).replacedBinaries, ""},
	{model.FilesCheck, byApply((*Seen).alteredFiles), "node-files runtime files version"},
	{"version", manual((*Seen).stalePackages), "version"},
}

// Judge runs the checks and returns the diagnosis. down and unknown come from the cluster's status.
func (s *Seen) Judge(down, unknown []string) Report {
	r := Report{Unknown: append(append([]string{}, unknown...), s.unknown...), Symptoms: append([]string{}, down...)}
	r.Unknown = append(r.Unknown, s.health.Unknown...)
	r.Unknown = append(r.Unknown, podnetwork.Omissions(s.network, func(r podnetwork.Result) []string { return r.Unknown })...)
	r.Skipped = append([]string{}, podnetwork.Omissions(s.network, func(r podnetwork.Result) []string { return r.Skipped })...)
	r.Skipped = append(r.Skipped, s.missingAdminConfs()...)
	r.Skipped = append(r.Skipped, s.deletedAdminBinding()...)
	if s.API.Err == nil && health.APIHasJustStarted(s.Observation) {
		r.Skipped = append(r.Skipped, "an API server or an etcd member has just started, so it was not checked whether their clients work; "+
			"run this again in a minute")
	}
	r.Events = append([]string{}, s.events...)
	r.Notes = append([]string{}, s.health.Notes...)
	r.Pending = []plan.About{}
	for _, c := range checks {
		c.find(s, func(f finding.Finding) {
			f.Check = c.name
			f.Level = cmp.Or(f.Level, finding.Error)
			r.add(f, strings.Fields(c.after))
		})
	}
	for i, c := range r.Causes {
		r.Causes[i].Check, _, _ = strings.Cut(c.Check, "/")
	}
	r.addObstacles(s.Observation)
	r.Causes = r.Causes.byUrgency()
	s.addEvidence(&r)
	return r
}

// byUrgency moves the warnings that explain nothing to the end, so that they cannot push an error off the first screen.
func (c Causes) byUrgency() Causes {
	canWait := func(f finding.Finding) bool { return f.Level != finding.Error && len(f.Symptoms) == 0 }
	urgent := slices.DeleteFunc(slices.Clone(c), canWait)
	return append(urgent, lists.Where(c, canWait)...)
}

func (r *Report) add(c finding.Finding, after []string) {
	r.reported = append(r.reported, origin{c.Check, model.HostID(c.Host)})
	if i := slices.IndexFunc(r.Causes, func(d finding.Finding) bool { return explains(d, c, after) }); i >= 0 {
		r.Causes[i].Symptoms = append(r.Causes[i].Symptoms, c.Problem)
		return
	}
	r.Causes = append(r.Causes, c)
}

// OK reports whether every query succeeded and nothing was found.
func (r Report) OK() bool { return len(r.Causes)+len(r.Symptoms)+len(r.Unknown) == 0 }

// Text renders the report.
func (r Report) Text() string {
	skipped := strings.Join(lists.Map(slices.Concat(r.Skipped, r.Notes), func(s string) string { return "note: " + s + "\n" }), "")
	skipped += r.pendingText()
	switch {
	case r.OK():
		return skipped + r.allPassed()
	case len(r.Causes)+len(r.Symptoms) == 0:
		return skipped + finding.Text(nil, r.Unknown...)
	}

	causes := r.Causes
	if len(causes) == 0 {
		causes = Causes{{Level: finding.Note, Problem: "no cause was found for the symptoms below",
			Fix: "run `quorate plan`; or collect a support bundle with `quorate support`"}}
	}

	// The evidence follows the first cause, so that both are on the first screen.
	first := causes[0].String() + "\n"
	text := first + r.evidence() + strings.TrimPrefix(finding.Text(causes, r.Unknown...), first) + skipped
	if len(r.Symptoms) > 0 {
		text += "symptoms:\n  " + strings.Join(r.Symptoms, "\n  ") + "\n"
	}
	return text
}
