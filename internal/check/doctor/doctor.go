package doctor

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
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

// podCauses are the checks whose findings can make any pod fail.
const podCauses = "cgroup-driver node-files clock disk certificates runtime settings slow-disk service address"

// checks are in dependency order. A finding becomes a symptom of an earlier one on the same host whose check is listed in after.
// The part of a name after a slash is only for those lists, and is not reported.
var checks = []struct {
	name  string
	find  func(*Seen, say)
	after string
}{
	{"moved", (*Seen).moves, ""},
	{"clock", (*Seen).clocks, ""},
	{"disk", onHosts((*Seen).fullDisks), ""},
	{"node-files", (*Seen).lostNodeFiles, ""},
	{"ca", risks("ca"), "clock"},
	{"ca", (*Seen).podsWithOldCA, "clock"},
	{"certificates", risks("certificates"), "node-files clock"},
	{"runtime", (*Seen).runtimes, "disk"},
	{"runtime", onHosts((*Seen).withoutCRI), "disk"},
	{"swap", onHosts((*Seen).swap), ""},
	{"checkpoint", onHosts((*Seen).damagedCheckpoints), "disk"},
	{"cgroup-driver", onHosts((*Seen).cgroupDriver), "runtime"},
	{"token", (*Seen).expiredTokens, ""},
	{"kubelet-certificate", risks("kubelet-certificate"), "node-files clock certificates token"},
	{"files", (*Seen).lostFiles, "node-files token"},
	{"files", (*Seen).lostManifests, "node-files moved"},
	{"files", onHosts((*Seen).kubeletFlags), "node-files"},
	{"version", (*Seen).kubeletVersions, ""},
	{"settings", (*Seen).settings, "node-files disk"},
	{"slow-disk", (*Seen).slowDisks, "disk"},
	{"etcd", (*Seen).etcd, "moved disk slow-disk"},
	{"etcd-data", (*Seen).damagedData, ""},
	{"force-new-cluster", onHosts((*Seen).forcesNewCluster), ""},
	{"manifest", (*Seen).secondManifests, ""},
	{"service", (*Seen).services, "swap cgroup-driver node-files files moved manifest etcd-data " +
		"clock disk certificates runtime token kubelet-certificate slow-disk etcd settings service"},
	{"drop-in", (*Seen).dropIns, ""},
	{"registration", (*Seen).unregisteredNodes, "node-files clock certificates runtime token kubelet-certificate service"},
	{"address", (*Seen).addresses, "moved"},
	{"addon", (*Seen).deletedAddons, ""},
	{"pod-config", (*Seen).deletedConfiguration, ""},
	{"pod/proxy", failingPods(kubeapi.IsKubeProxy), podCauses},
	{"pod/plugin", failingPods(kubeapi.IsNetworkPlugin), podCauses + " pod/proxy"},
	{"network-plugin", (*Seen).plugins, "runtime pod/proxy pod/plugin"},
	{"rbac", (*Seen).deletedAdminRole, ""},
	{"pod-address", (*Seen).sharedAddresses, ""},
	{"forward", (*Seen).forwardPolicies, ""},
	{"dns-loop", (*Seen).dnsLoop, ""},
	{"webhook", (*Seen).deadWebhooks, ""},
	{"admission", (*Seen).brokenAdmission, "webhook"},
	{"conversion", (*Seen).brokenConversions, ""},
	{"service-cidr", (*Seen).fullServiceCIDRs, ""},
	{"masquerade", (*Seen).masquerading, "service"},
	{"host-port", (*Seen).hostPorts, ""},
	{"hairpin", (*Seen).hairpins, ""},
	{"kubeconfig", (*Seen).oldKubeconfig, ""},
	{"roll", risks("roll"), ""},
	{"timer", risks("timer"), "node-files clock disk"},
	{"backup", risks("backup"), "node-files disk timer"},
	{"history", risks("history"), "node-files disk"},
	{podnetwork.Check, (*Seen).podNetwork, "node-files clock disk certificates runtime settings service address dns-loop pod-network " +
		"pod/proxy pod/plugin"},
	{"pod", failingPods(isOrdinary), podCauses + " pod/proxy pod/plugin network-plugin"},
	{"kube-proxy", (*Seen).kubeProxies, "node-files clock disk certificates runtime settings service pod pod/proxy"},
	{"api-service", (*Seen).aggregatedAPIs, ""},
	{"controller", (*Seen).controllers, ""},
	{"pod-creation", (*Seen).rejectedPods, ""},
	{"taints", (*Seen).taints, ""},
	{"version", (*Seen).replacedBinaries, ""},
	{"files", (*Seen).alteredFiles, "node-files runtime files version"},
	{"version", (*Seen).stalePackages, "version"},
}

// Judge runs the checks and returns the diagnosis. down and unknown come from the cluster's status.
func (s *Seen) Judge(down, unknown []string) Report {
	r := Report{Unknown: append(append([]string{}, unknown...), s.unknown...), Symptoms: append([]string{}, down...)}
	r.Unknown = append(r.Unknown, podnetwork.Omissions(s.network, func(r podnetwork.Result) []string { return r.Unknown })...)
	r.Skipped = append([]string{}, podnetwork.Omissions(s.network, func(r podnetwork.Result) []string { return r.Skipped })...)
	r.Skipped = append(r.Skipped, s.missingAdminConfs()...)
	r.Skipped = append(r.Skipped, s.deletedAdminBinding()...)
	r.Events = append([]string{}, s.events...)
	for _, c := range checks {
		c.find(s, func(on model.HostID, fix, format string, args ...any) {
			r.add(s, finding.Finding{Level: finding.Error, Check: c.name, Host: string(on), Problem: fmt.Sprintf(format, args...), Fix: fix},
				strings.Fields(c.after))
		})
	}
	for i, c := range r.Causes {
		r.Causes[i].Check, _, _ = strings.Cut(c.Check, "/")
	}
	s.setRiskLevels(r.Causes)
	r.addObstacles(s.Have)
	return r
}

func (r *Report) add(s *Seen, c finding.Finding, after []string) {
	if i := slices.IndexFunc(r.Causes, func(d finding.Finding) bool { return s.explains(d, c, after) }); i >= 0 {
		r.Causes[i].Symptoms = append(r.Causes[i].Symptoms, c.Problem)
		return
	}
	r.Causes = append(r.Causes, c)
}

// OK reports whether every query succeeded and nothing was found.
func (r Report) OK() bool { return len(r.Causes)+len(r.Symptoms)+len(r.Unknown) == 0 }

// Text renders the report.
func (r Report) Text() string {
	skipped := strings.Join(lists.Map(r.Skipped, func(s string) string { return "note: " + s + "\n" }), "")
	switch {
	case r.OK():
		return skipped + r.allPassed()
	case len(r.Causes)+len(r.Symptoms) == 0:
		return skipped + finding.Text(nil, r.Unknown...)
	case len(r.Symptoms) == 0:
		return finding.Text(r.Causes, r.Unknown...) + skipped
	}
	causes := r.Causes
	if len(causes) == 0 {
		causes = Causes{{Level: finding.Note, Problem: "no cause was found for the symptoms below",
			Fix: "run `quorate plan`; or collect a support bundle with `quorate support`"}}
	}
	return finding.Text(causes, r.Unknown...) + skipped + "symptoms:\n  " + strings.Join(r.Symptoms, "\n  ") + "\n"
}
