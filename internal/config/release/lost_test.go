package release

import (
	"slices"
	"testing"
)

func TestOldRemovals(t *testing.T) {
	for _, c := range [][4]string{ // the last version with a flag, and the next
		{"kubelet", "network-plugin", "v1.23.17", "v1.24.0"}, {"kubelet", "container-runtime", "v1.26.15", "v1.27.0"},
		{"kubelet", "pod-infra-container-image", "v1.34.3", "v1.35.0"}, {"kube-apiserver", "insecure-port", "v1.23.17", "v1.24.0"},
		{"kube-scheduler", "log_dir", "v1.25.16", "v1.26.0"}, {"kube-controller-manager", "pod-eviction-timeout", "v1.26.15", "v1.27.0"},
		{"etcd", "log-package-levels", "3.4.13", "3.5.0"},
	} {
		if Lost(c[0], c[2], c[1]) || Lost(c[0], "", c[1]) || !Lost(c[0], c[3], c[1]) {
			t.Errorf("%s must lose --%s between %s and %s", c[0], c[1], c[2], c[3])
		}
	}
	for version, want := range map[string]string{"": "", "v1.23.6": "", "v1.24.3": "true", "v1.30.0": Gone, "v1.34.3": Gone} {
		if got := Gate(version, "RemoveSelfLink"); got != want {
			t.Errorf("%s: %q, want %q", version, got, want)
		}
	}
	if got := Ends("extensions/v1beta1", "Ingress"); got != "1.22" {
		t.Errorf("Ingress ends in %q", got)
	}
}

func TestOldFlagTypes(t *testing.T) {
	const flag = "shutdown-watch-termination-grace-period"
	before, since := FlagTypes("kube-apiserver", "v1.26.15"), FlagTypes("kube-apiserver", "v1.27.0")
	if before[flag] != "" || since[flag] != "duration" || before["event-ttl"] != "duration" {
		t.Errorf("--%s is %q in 1.26 and %q in 1.27; --event-ttl is %q", flag, before[flag], since[flag], before["event-ttl"])
	}
}

// What old.txt lists counts as removed in all later versions, so no new minor version may bring it back unnoticed.
func TestOldRemovalsStayRemoved(t *testing.T) {
	for _, row := range rows(oldChanges) {
		hasFlag := FlagTypes(row[0], "")[row[1]] != "" && after(flags, row[0], row[1]) == ""
		if hasFlag || slices.Contains(named(row[0]), row[1]) {
			t.Errorf("a later version has %s %s", row[0], row[1])
		}
	}
}
