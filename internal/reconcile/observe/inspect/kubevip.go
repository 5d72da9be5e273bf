package inspect

import (
	"strings"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/clone"
)

// KubeVIP is what a host has of kube-vip for the control plane.
type KubeVIP struct {
	Manifests map[string]string // the path of the static pod that announces each address
	Running   bool
	// Port and Kubeconfig are what one of them is configured for, or "". Kubeconfig is a path on the host.
	Port, Kubeconfig string
	// Client and CAs are the certificates in the file that the running pod has mounted, which another may have replaced on the host.
	Client, CAs []byte
}

func readKubeVIP(frames map[string]string) (k KubeVIP) {
	k.Running = strings.TrimSpace(frames["kube-vip"]) != ""
	k.Client, k.CAs = clientCerts([]byte(frames["announcer"])), trustedCAs([]byte(frames["announcer-ca"]))
	for file, text := range otherManifests(frames) {
		address := clone.KubeVIPAddress(text)
		if other := k.Manifests[address]; address == "" || other != "" && other < file { // a backup copy sorts after its original
			continue
		}
		if k.Manifests == nil {
			k.Manifests = map[string]string{}
		}
		k.Manifests[address] = file
		k.Port, k.Kubeconfig = clone.KubeVIPSettings(text)
	}
	return k
}

// KubeVIPToReissue returns the path of a user's kubeconfig, such as super-admin.conf, if kube-vip mounts it and its certificate is from
// a CA that no longer signs. Otherwise it returns "".
func (f Facts) KubeVIPToReissue(keys *pki.Shared) string {
	if at := f.KubeVIP.Kubeconfig; keys != nil && f.Trusted[at] != nil && keys.Replaced(f.Personal[at]) {
		return at
	}
	return ""
}
