package inspect

import (
	"strings"

	"quorate.dev/quorate/internal/render/clone"
)

// KubeVIP is what a host has of kube-vip for the control plane.
type KubeVIP struct {
	Manifests map[string]string // the path of the static pod that announces each address
	Running   bool
	Port      string // the port that one of them is configured for, or ""
	Client    []byte // the client certificate in the kubeconfig that the running pod has mounted
}

func readKubeVIP(frames map[string]string) (k KubeVIP) {
	k.Running, k.Client = strings.TrimSpace(frames["kube-vip"]) != "", confCert(frames["announcer"])
	for file, text := range otherManifests(frames) {
		address := clone.KubeVIPAddress(text)
		if other := k.Manifests[address]; address == "" || other != "" && other < file { // a backup copy sorts after its original
			continue
		}
		if k.Manifests == nil {
			k.Manifests = map[string]string{}
		}
		k.Manifests[address], k.Port = file, clone.KubeVIPPort(text)
	}
	return k
}
