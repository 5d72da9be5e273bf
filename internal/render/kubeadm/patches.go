package kubeadm

import (
	"quorate.dev/quorate/internal/config/release"
)

// PatchFlags returns the flags that name a directory of patches, for a version of kubeadm whose configuration cannot.
func PatchFlags(kubernetes, dir string) []string {
	switch {
	case release.KubeadmPatchesField.In(kubernetes):
		return nil
	case release.KubeadmPatches.In(kubernetes):
		return []string{"--experimental-patches", dir}
	}
	return []string{"--experimental-kustomize", dir}
}
