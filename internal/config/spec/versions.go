package spec

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// mostBatches keeps the plan of a large cluster short enough to be made and read.
const mostBatches = 100

// Batch is how many workers are drained at a time for an upgrade.
func (s Spec) Batch() int {
	n, _ := s.maxUnavailable()
	return max(n, (len(s.Hosts)+mostBatches-1)/mostBatches)
}

func (s Spec) maxUnavailable() (n int, valid bool) {
	workers := lists.Where(s.Hosts, func(h Host) bool { return slices.Contains(h.Roles, RoleWorker) })
	return s.Upgrade.MaxUnavailable.of(len(workers))
}

// Through returns the patches that release.Path should prefer: the file's, and then those that only the upstream downloads may have.
func (s Spec) Through() []string {
	through := slices.Clone(s.Upgrade.Through)
	if s.Artifacts.Source == "upstream" {
		for _, minor := range release.Known() {
			through = append(through, release.NewestReleased("kubernetes", minor))
		}
	}
	return through
}

// At is the file with the versions of a stop on the way to its own.
func (c *Cluster) At(stop release.Target) *Cluster {
	at := *c
	at.Spec.Kubernetes.Version, at.Spec.Artifacts.Versions = stop.Kubernetes, c.Spec.VersionOverrides(stop.Kubernetes)
	// An unmanaged etcd keeps its version, and so does an adopted unit until the file names one.
	origins := c.Spec.Origins()
	keepsVersion := origins.EtcdUnmanaged() || origins.Cloned(model.Etcd) && at.Spec.Artifacts.Versions["etcd"] == ""
	if !keepsVersion {
		at.Spec.Artifacts.Versions["etcd"] = stop.Etcd
	}
	at.Spec.Upgrade.Emulate = ""
	return &at
}

func validateVersions(r *report, c *Cluster) {
	up := c.Spec.Upgrade
	validateAdoptedVersions(r, c.Spec.Adopted)
	validateVersion(r, "spec.kubernetes.version", c.Spec.Kubernetes.Version)
	for i, stop := range up.Through {
		if !fullVersion.MatchString("v"+stop) || release.Set(stop) == nil {
			validateVersion(r, fmt.Sprintf("spec.upgrade.through[%d]", i), stop)
		}
	}
	const key = "spec.upgrade.maxUnavailable"
	if n, is := up.MaxUnavailable.number(); is && n == 0 {
		r.replaced(Issue{Path: key, Problem: "0 is not a valid value", Next: "choose another, or remove the key"}, ", and is ignored")
	} else if n, valid := c.Spec.maxUnavailable(); !valid {
		r.bad(key, "a whole number from 1, or a percentage from 1% to 100%", "%s is neither", shown(string(up.MaxUnavailable)))
	} else if least := c.Spec.Batch(); n != 0 && n < least {
		r.bad(key, fmt.Sprintf("%d or more", least), "%d is less than 1%% of the hosts", n)
	}
}

func validateVersion(r *report, path, version string) {
	m, known := likeVersion.FindStringSubmatch(version), release.Known()
	write := func(problem, instead string) {
		r.note(Issue{Path: path, Problem: shown(version) + " " + problem, Next: "write " + instead})
	}
	switch {
	case version == "":
		r.bad(path, "a version such as "+release.Default, "missing")
	case m == nil:
		write("is not a version", release.Default)
	case r.origins.Adopted() && feature.Manage.VersionRefusal(m[1]) != "":
		r.note(Issue{Path: path, Problem: feature.Manage.VersionRefusal(m[1]), Next: "back up etcd with etcdctl snapshot save, " +
			"upgrade to " + known[0] + " with the tool that installed the cluster, then run quorate adopt"})
	case !slices.Contains(known, m[1]) && !release.TooNew(m[1]):
		r.bad(path, "a version from "+known[0]+" to "+known[len(known)-1], "%s is not a version that quorate supports", version)
	case fullVersion.MatchString(version):
	case m[2] == "":
		write("is not a full version", cmp.Or(release.Newest("kubernetes", m[1]), "v"+m[1]+".0"))
	default:
		write("is not a full version", "v"+m[1]+m[2])
	}
}

// Drains says that nodes are drained for a kubelet of another minor.
func (u Upgrade) Drains() bool { return u.Drain == nil || *u.Drain }

// Upgrade configures upgrades to another Kubernetes minor version.
type Upgrade struct {
	// The intermediate versions for an upgrade across several minor versions, such as v1.35.4. For a minor version that is not
	// listed, quorate uses the newest patch release that it knows.
	Through []string `json:"through,omitempty"`
	// How many workers have their kubelet upgraded at a time: a number, or a percentage such as 20%, rounded up. By default 1%.
	MaxUnavailable IntOrPercent `json:"maxUnavailable,omitempty"`
	// Whether to drain a node before its kubelet changes minor version. With false, pods stay on the node and may restart
	// there.
	Drain *bool `json:"drain,omitempty" default:"true"`
	// The previous version, such as v1.36.3, to keep rollback possible: the control plane gets the binaries of
	// kubernetes.version but emulates this version, and everything else stays at it. Remove it to finish the upgrade. Not for
	// adopted clusters.
	Emulate string `json:"emulate,omitempty"`
}
