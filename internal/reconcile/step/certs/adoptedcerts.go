package certs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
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

const listPEMsScript = `find -H "$1" -maxdepth 1 -type f -size -64k -exec grep -lF -e '-----BEGIN ' {} +`

// reissueEtcdClients reissues the other certificates in the directory of an adopted etcd unit's CA, when that is being replaced. etcdctl
// and backup jobs use them, and installers copy them to other hosts. They are not observed, so this must precede the host's own
// certificates: an interrupted step is then repeated.
func reissueEtcdClients(ctx context.Context, e remote.Env, h *goal.Host) error {
	ca, at := e.Shared.EtcdCA, e.Goal.Layout.PKI
	switches := slices.ContainsFunc(h.Certs, func(c pki.Cert) bool {
		is, _ := pki.First(e.Files[c.Path]) // Replaced accepts nil
		return reissuedUnchanged(e, c) && ca.Replaced(is)
	})
	if !switches || !h.Node.ControlPlane && !h.Node.Etcd {
		return nil
	}
	listed, err := remote.Sh(ctx, e, "list etcd's certificates", listPEMsScript, at.EtcdDir())
	if err != nil {
		return err
	}
	paths := lists.Without(strings.Split(listed, "\n"), pki.SharedPaths(at))
	for _, c := range h.Certs {
		paths = lists.Without(paths, []string{c.Path, c.KeyPath})
	}
	const most = 10000 // some installers issue one for every node
	tree, err := backup.Gather(ctx, e.Host, paths, backup.Limit{Files: most, Bytes: most << 12})
	if err != nil {
		return err
	}
	files, err := clone.Renewed(tree.Files, clone.ReplacedPairs(tree.Files, ca, time.Now()), *e.Shared, time.Now())
	if err != nil {
		return host.Errorf(e.Host.Name(), "%w", err)
	}
	return remote.Write(ctx, e, files)
}
