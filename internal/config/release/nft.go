package release

// NFTablesKernel is the oldest Linux for kube-proxy's nftables mode (pkg/util/kernel: NFTablesKubeProxyKernelVersion).
var NFTablesKernel = []int{5, 13}

// NFTCrashFixedIn returns the release to upgrade to if a version's upstream kube-proxy image fails on sets that nft 1.1.3 or later wrote
// (github.com/kubernetes/kubernetes/issues/136786), or else "".
func NFTCrashFixedIn(version string) string {
	for _, fixed := range []string{"v1.33.11", "v1.34.7", "v1.35.4"} {
		if version == "" || Minor(version) == Minor(fixed) && Compare(version, fixed) >= 0 {
			break
		}
		if Minor(version) <= Minor(fixed) {
			return fixed
		}
	}
	return ""
}
