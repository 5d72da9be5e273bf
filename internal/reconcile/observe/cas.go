package observe

import (
	"bytes"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// caGenerations records which generation of each CA a host has. Only a CA's key file states one. A host counts as a generation behind if
// the files that are derived from it are not current: the certificate file, and the copies in kubeconfigs.
func (k Keyring) caGenerations(h *model.Host, id model.HostID, f inspect.Facts) {
	_, holds := k.held[id]
	for _, key := range model.CAKeys {
		latest := k.generations()[key]
		if latest == 0 || holds && h.Keyring.Generations[key] < latest {
			continue
		}
		ca := k.Shared.Of(key)
		file, there := f.Files[pki.CAOf(key).Path(k.at)]
		behind := there && !bytes.Equal(bytes.TrimSpace(file), bytes.TrimSpace(ca.Cert)) ||
			key == model.KubernetesCA && k.oldKubeconfigs(f)
		h.Keyring.Generations[key] = latest - model.Generation(model.Ordinal(behind && h.Trusts(key)))
	}
}

// oldKubeconfigs reports whether a kubeconfig on a host embeds an earlier generation of the Kubernetes CA. After the switch, kubeadm
// renews super-admin.conf with only the new CA, which is enough for a person.
func (k Keyring) oldKubeconfigs(f inspect.Facts) bool {
	ca := k.Shared.CA
	if f.Inventory.LacksComponents() && ca.Generation().Phase() != model.OneKey { // it may have one, so the rotation must wait
		return true
	}
	for at, bundle := range f.Trusted {
		renewed := at == k.at.ConfFile(pki.SuperAdminConf) && ca.Generation().Phase() == model.UseNew && bytes.Equal(bundle, ca.Issuing())
		if ca.Outdates(bundle) && !renewed {
			return true
		}
	}
	return false
}

// replacedCerts reports whether a host has a certificate, including its kubelet's and kube-vip's, from a CA that no longer signs.
func (k Keyring) replacedCerts(want *goal.Host, f inspect.Facts) bool {
	if k.Shared == nil {
		return false
	}
	kubelet := k.Shared.CA.Replaced(f.KubeletCert) || k.Shared.Replaced(f.KubeletEmbedded) || k.Shared.Replaced(f.KubeletServing)
	return kubelet && want.Services[model.Kubelet] != nil || want.Node.ControlPlane && f.KubeVIPToReissue(k.Shared) != "" ||
		slices.ContainsFunc(want.Certs, func(c pki.Cert) bool { return k.Shared.Replaced(f.Files[c.Path]) })
}
