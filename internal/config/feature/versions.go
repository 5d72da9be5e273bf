package feature

import (
	"fmt"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
)

// Operations that depend on the version of Kubernetes, for VersionRefusal.
const (
	Manage       Feature = "all operations"
	Create       Feature = "creating a cluster"
	AddNode      Feature = "adding a node, except in a restore onto new hosts"
	UpgradeFrom  Feature = "upgrading to the next minor version"
	UpgradeTo    Feature = "upgrading to that minor version"
	OwnBalancer  Feature = "adding one of quorate's load balancers"
	Drills       Feature = "failure drills"
	Undo         Feature = "`undo`"
	RotateSigner Feature = "rotating a CA or the service account key"
)

// Versions is a range of versions of Kubernetes or etcd.
type Versions struct {
	Name     string // as in the manual
	includes func(version string) bool
	Refuses  map[Feature]model.Problem // What is a format string that takes the version
}

const (
	oldClusters  = "docs/old-clusters.md"
	joinManually = "join it the same way as the other nodes and run quorate adopt again"
	unknown      = "Kubernetes %s is newer than any minor version that this release of quorate knows"
)

// ByVersion lists what each range of versions refuses. After a change, run go test ./internal -run TestPages -update.
var ByVersion = []Versions{
	before(release.Adoption, map[Feature]model.Problem{
		Manage: {What: "Kubernetes %s is older than " + release.Adoption.String() + ", the oldest version that quorate supports"},
	}),
	before(release.NewNodes, map[Feature]model.Problem{
		AddNode: {What: "quorate cannot add a node to Kubernetes %s",
			Fix: "take it out of the file until the cluster runs " + release.NewNodes.String() +
				" (see " + oldClusters + "), or " + joinManually},
		OwnBalancer: {What: "quorate cannot add its load balancers to Kubernetes %s, whose API server does not reload its certificate"},
		Drills: {What: "drills follow leader election through Leases, which Kubernetes %s does not use for that",
			Fix: "upgrade it first (see " + oldClusters + ")"},
	}),
	before(release.ManagedFields, map[Feature]model.Problem{
		Undo: {What: "undo needs managed fields, which Kubernetes %s does not record",
			Fix: "restore a snapshot with quorate etcd restore instead"},
	}),
	before(release.Upgrades, map[Feature]model.Problem{
		UpgradeFrom: {What: "quorate cannot upgrade %s to another minor version (docs/manual-upgrade.md describes the way to " +
			release.Upgrades.String() + ")"},
	}),
	before(release.BoundPodTokens, map[Feature]model.Problem{
		RotateSigner: {What: "pods in Kubernetes %s may get their tokens and CA from Secrets, which a rotation does not follow",
			Fix: "upgrade to " + release.BoundPodTokens.String() + " first (quorate rotate ca --extend works without that)"},
	}),
	before(release.OldestCreatable, map[Feature]model.Problem{
		Create: {What: "quorate can adopt %s clusters, but not create them"},
	}),
	{"Kubernetes after " + release.Latest(), release.TooNew, map[Feature]model.Problem{
		Create:    {What: unknown + ", so it can only adopt such a cluster"},
		UpgradeTo: {What: unknown + ", so that upgrade needs a newer quorate"},
		AddNode: {What: unknown + ", so it cannot add a node",
			Fix: "take it out of the file, use a newer quorate, or " + joinManually},
	}},
	etcdBefore(release.OldestEtcdWithLearners, map[Feature]model.Problem{
		AddMember: {What: "etcd %s has no learners, so quorate cannot add a member safely",
			Fix: "take the host out of the file until you have upgraded etcd to " + release.OldestEtcdWithLearners + " (see " +
				oldClusters + ")"},
	}),
}

func before(first release.Since, refuses map[Feature]model.Problem) Versions {
	return Versions{"Kubernetes before " + first.String(), between("1.0", first.String()), refuses}
}

func etcdBefore(first string, refuses map[Feature]model.Problem) Versions {
	return Versions{"etcd before " + first, between("3.0", first), refuses}
}

// between selects the minor versions from one up to, but not including, another.
func between(from, end string) func(string) bool {
	return func(version string) bool {
		return release.Compare(release.Series(version), from) >= 0 && release.Compare(release.Series(version), end) < 0
	}
}

// VersionRefusal returns why a version of Kubernetes or etcd does not support the feature. It returns "" if it does, or if the version
// could not be read.
func (f Feature) VersionRefusal(version string) string { return f.VersionProblem(version).Error() }

// VersionProblem is like VersionRefusal, but keeps the fix separate.
func (f Feature) VersionProblem(version string) model.Problem {
	for _, row := range ByVersion {
		if message, refused := row.Refuses[f]; refused && row.includes(version) {
			message.What = fmt.Sprintf(message.What, version)
			return message
		}
	}
	return model.Problem{}
}
