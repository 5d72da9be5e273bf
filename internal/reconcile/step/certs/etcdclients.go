package certs

import (
	"context"
	"crypto/x509"
	"slices"
	"strings"
	"time"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

const listPEMsScript = `find -H "$1" -maxdepth 1 -type f -size -64k -exec grep -lF -e '-----BEGIN ' {} +`

// EtcdClients are the other certificates in the directory of an adopted etcd unit's CA, which a rotation of that CA reissues. etcdctl and
// backup jobs use them, and installers copy them to other hosts.
type EtcdClients struct {
	Keys  map[string]string // the path of each key, by the path of its certificate
	files map[string]clone.File
}

// FindEtcdClients reads them from a host. own has the host's own certificates, by path.
func FindEtcdClients(ctx context.Context, from host.Runner, at layout.PKI, h *goal.Host, own map[string][]byte,
	fromOldCA func(*x509.Certificate) bool) (EtcdClients, error) {
	switches := slices.ContainsFunc(h.Certs, func(c pki.Cert) bool {
		is, err := pki.First(own[c.Path])
		return (c.OnlyEnd || c.KeepOwner) && err == nil && fromOldCA(is)
	})
	if !switches || !h.Node.ControlPlane && !h.Node.Etcd {
		return EtcdClients{}, nil
	}

	listed, err := host.Output(ctx, from, host.Script{What: "list etcd's certificates", Text: listPEMsScript, Args: []string{at.EtcdDir()}})
	if err != nil {
		return EtcdClients{}, err
	}
	paths := lists.Without(strings.Split(listed, "\n"), pki.SharedPaths(at))
	for _, c := range h.Certs {
		paths = lists.Without(paths, []string{c.Path, c.KeyPath})
	}

	const most = 10000 // some installers issue one for every node
	tree, err := backup.Gather(ctx, from, paths, backup.Limit{Files: most, Bytes: most << 12})
	if err != nil {
		return EtcdClients{}, err
	}
	return EtcdClients{Keys: clone.ReplacedPairs(tree.Files, fromOldCA, time.Now()), files: tree.Files}, nil
}

// reissueEtcdClients must precede the host's own certificates, because EtcdClients are not observed: an interrupted step is then repeated.
func reissueEtcdClients(ctx context.Context, e remote.Env, h *goal.Host) error {
	found, err := FindEtcdClients(ctx, e.Host, e.Goal.Layout.PKI, h, e.Files, e.Shared.EtcdCA.Replaced)
	if err != nil || len(found.Keys) == 0 {
		return err
	}

	files, err := clone.Renewed(found.files, found.Keys, *e.Shared, time.Now())
	if err != nil {
		return host.Errorf(e.Host.Name(), "%w", err)
	}
	return remote.Write(ctx, e, files)
}
