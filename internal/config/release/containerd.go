package release

// ContainerdServesOldKubelets reports whether a containerd can serve a kubelet from before CRIv1, and reads version 2 of its configuration.
func ContainerdServesOldKubelets(version string) bool {
	return Compare(version, "1.3.0") >= 0 && Compare(version, "2.0.0") < 0
}
