package rotate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// checkUnitFiles reads the files that the components use, on the hosts with adopted units, and returns their paths. It refuses if one of
// them has a certificate that a rotation of these CAs would not reissue.
func checkUnitFiles(ctx context.Context, hosts map[model.HostID]host.Host, ob *observe.Observation,
	keys []model.Key) (map[model.HostID][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	ids := lists.Where(ob.LoggedIn(), func(id model.HostID) bool { return ob.Goal.HasUnitCerts(ob.Goal.Host(id)) })
	trees, errs := make([]files.Tree, len(ids)), make([]error, len(ids))
	host.Each(ids, func(i int, id model.HostID) {
		trees[i], errs[i] = files.Gather(ctx, hosts[id], namedByComponents(ob, id), files.Limit{Files: 500, Bytes: 32 << 20})
	})
	read := map[model.HostID][]string{}
	for i, id := range ids {
		if errs[i] != nil {
			return nil, errs[i]
		}
		if why := unlistedCert(ob, id, keys, trees[i].Files); why != "" {
			return nil, RefusedError(why)
		}
		read[id] = slices.Sorted(maps.Keys(trees[i].Files))
	}
	return read, nil
}

// unlistedCert describes a certificate of the CAs among a host's files that quorate does not reissue, or returns "".
func unlistedCert(ob *observe.Observation, id model.HostID, keys []model.Key, found map[string]files.File) string {
	h, at := ob.Goal.Host(id), ob.Goal.Layout
	for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler, model.Kubelet, model.KubeProxy} {
		if is := ob.Facts[id].Services[v]; h.Services[v] != nil && is.Up && is.Read == "" && len(is.Argv) == 0 {
			return unreadFlags(v, id)
		}
	}
	known := append(lists.Map(h.Certs, func(c pki.Cert) string { return c.Path }), at.Kubelet.Kubeconfig, at.Kubelet.ClientPEM, at.PKI.SAPub)
	for _, file := range lists.Without(slices.Sorted(maps.Keys(found)), known) {
		cert := clone.CertificateIn(found[file].Text)
		for _, k := range keys {
			if is, err := pki.Inspect(cert, ob.Shared.Of(k).Cert); err == nil && is.IssuedByUs && pki.IsLeaf(cert) {
				return fmt.Sprintf("a component on %s uses %s, which has a certificate from the %s that quorate would not reissue; if it is a "+
					"kubeconfig or has a separate key file, add it to spec.adopted.certificates", id, plain.Line(file), k)
			}
		}
	}
	return ""
}
