package release

import (
	"fmt"
	"slices"
	"strings"
)

// Target holds the versions that the whole cluster must reach before an upgrade continues.
type Target struct{ Kubernetes, Etcd string }

func (s Target) String() string {
	return strings.TrimSuffix("Kubernetes "+s.Kubernetes+", etcd "+s.Etcd, ", etcd ")
}

// widerSkew is the first API server that supports kubelets three minor versions older.
const widerSkew = 28

// KubeletSkew returns the number of minor versions by which the kubelet and kube-proxy may be older than an API server's minor version.
func KubeletSkew(apiServer int) int {
	if apiServer < widerSkew {
		return 2
	}
	return 3
}

// SoundEtcd is the first patch of etcd 3.5 whose members stay consistent after a crash. Its /health can also leave quorum out.
const SoundEtcd = "3.5.3"

// EtcdForOldClusters is the version to which old clusters are upgraded. An adopted unit stays at it, because backup scripts may need that
// etcdctl. Like a line of sets.txt, it never changes.
const EtcdForOldClusters = "3.5.33"

// EtcdMayReject reports whether an etcd may refuse every request from an API server. The etcd client in Kubernetes 1.22 and 1.23 sends an
// invalid HTTP/2 authority, which etcd 3.5.33 accepts, and 3.5.37 does not.
func EtcdMayReject(kubernetes, etcd string) bool {
	return !ValidEtcdAuthority.In(kubernetes) && Compare(etcd, EtcdForOldClusters) > 0
}

// UnsoundEtcd reports whether a version is one of the patches before SoundEtcd.
func UnsoundEtcd(version string) bool {
	return Series(version) == Series(SoundEtcd) && Compare(version, SoundEtcd) < 0
}

// etcdLeaves holds the patch that all members need before any moves to the next minor version, according to etcd's upgrade guides.
var etcdLeaves = map[string]string{"3.4": "3.4.0", "3.5": "3.5.32", "3.6": "3.6.11"}

// EtcdLeaves returns the oldest patch of a version's minor version from which etcd can be upgraded to the next, or "" if no such upgrade
// is known.
func EtcdLeaves(version string) string { return etcdLeaves[Series(version)] }

// Path returns the targets of an upgrade, ending with to: each minor version of Kubernetes, then each of etcd. An intermediate version
// uses its patch in through, or else the newest. If no upgrade path is known, the only target is to, and the preconditions of its steps
// decide whether it can be reached.
func Path(from, to Target, through []string) (out []Target) {
	etcd := etcdWay(from.Etcd, to.Etcd)
	for m := Minor(from.Kubernetes) + 1; m < Minor(to.Kubernetes); m++ {
		at := Newest("kubernetes", fmt.Sprintf("1.%d", m))
		if at == "" {
			return []Target{to}
		}
		if i := slices.IndexFunc(through, func(v string) bool { return Minor(v) == m }); i >= 0 {
			at = withV(through[i])
		}
		stop := Target{at, etcd[0]}
		if m <= int(Recent) && Compare(stop.Etcd, EtcdForOldClusters) > 0 {
			stop.Etcd = slices.MaxFunc([]string{from.Etcd, EtcdForOldClusters}, Compare)
		}
		out = append(out, stop)
	}
	for _, version := range etcd {
		out = append(out, Target{to.Kubernetes, version})
	}
	return out
}

// etcdWay returns the newest patch of each minor version before to, followed by to. It leaves out 3.4, any patch of which can be
// upgraded, so that etcd moves to 3.5 with the first target, as it does with kubeadm.
func etcdWay(at, to string) (out []string) {
	for Compare(Series(at), Series(to)) < 0 && EtcdLeaves(at) != "" {
		if newest := Newest("etcd", at); Compare(at, newest) < 0 {
			at = newest
		}
		if Compare(at, SoundEtcd) >= 0 {
			out = append(out, at)
		}
		at = fmt.Sprintf("3.%d", Minor(at)+1)
	}
	return append(out, to)
}
