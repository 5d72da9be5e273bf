package certs

import (
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/clone"
)

// reissuedUnchanged reports whether a certificate is reissued with its own names and lifetime. The client certificate for an adopted etcd
// unit keeps its lifetime in a rotation, because kubeadm does not renew it.
func reissuedUnchanged(e remote.Env, c pki.Cert) bool {
	return c.OnlyEnd || c.KeepOwner && e.Shared.Replaced(e.Files[c.Path])
}

// adoptedCerts returns those certificates of a host, each with the path of its key. In a rotation, they include those that the
// kubeconfigs of the kubelet and of kube-vip embed.
func adoptedCerts(e remote.Env, h *goal.Host) map[string]string {
	certs := map[string]string{}
	for _, c := range h.Certs {
		if reissuedUnchanged(e, c) {
			certs[c.Path] = c.KeyPath
		}
	}
	if at := e.Goal.Layout.Kubelet.Kubeconfig; h.Services[model.Kubelet] != nil && e.Shared.Replaced(e.KubeletEmbedded) ||
		h.RenewsKubeletConf() && len(e.KubeletEmbedded) > 0 {
		certs[at] = at
	}
	if at := e.KubeVIPToReissue; at != "" && h.Node.ControlPlane {
		certs[at] = at
	}
	return certs
}

// checkWorkerCerts refuses to reissue a worker's certificate from a dropped CA, unless it is the node's own or kube-proxy's. Whoever has
// the old key could have forged it.
func checkWorkerCerts(keys pki.Shared, h *goal.Host, found map[string]clone.File) error {
	if h.Node.ControlPlane || h.Node.Etcd {
		return nil
	}
	admins := []string{pki.MastersGroup, pki.KubeadmAdmins, addon.AdminGroup}
	for _, at := range slices.Sorted(maps.Keys(found)) {
		text := clone.CertificateIn(found[at].Text)
		if ca, replaced := keys.Successor(text); !replaced || ca.Generation().Phase() != model.OneKey {
			continue
		}
		c, err := pki.First(text)
		if err != nil {
			return err
		}
		own := slices.Contains([]string{"system:node:" + h.Node.Name, "system:kube-proxy"}, c.Subject.CommonName)
		if !own || slices.ContainsFunc(c.Subject.Organization, func(group string) bool { return slices.Contains(admins, group) }) {
			return fmt.Errorf("%w: %s on %s is from a CA that was dropped, and is not a certificate of that node or of kube-proxy (%q); "+
				"replace it with one from the current CA, then apply again", remote.ErrBlocked, at, h.Node.Name, c.Subject)
		}
	}
	return nil
}
