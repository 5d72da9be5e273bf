package rotate

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// checkCertsInUse finds the certificates that a rotation of these CAs would not reissue. It refuses those of adopted units, and returns
// notes on the others.
func checkCertsInUse(ctx context.Context, via map[model.HostID]host.Host, ob *observe.Observation,
	keys []model.Key) (notes []string, _ error) {
	var hosts, restarts lists.Groups[string, string]
	for _, id := range ob.LoggedIn() {
		inv, h := ob.Facts[id].Inventory, ob.Goal.Host(id)
		for _, c := range inventory.Core {
			if !ob.Goal.HasUnitCerts(h) || h.Services[c] == nil {
				continue
			}
			if is := ob.Facts[id].Services[c]; c != model.Etcd && is.Up && is.Read == "" && len(is.Argv) == 0 {
				return nil, RefusedError(unreadFlags(c, id))
			}
			if paths := notReissued(ob, id, keys, inv.Components[c]); len(paths) > 0 {
				return nil, RefusedError(fmt.Sprintf("a component on %s uses %s, which has a certificate from the old CA that quorate does not "+
					"manage; if it is a kubeconfig or has a separate key file, add it to spec.adopted.certificates; if it is no longer used, "+
					"delete it", id, paths[0]))
			}
		}

		clients, err := etcdClients(ctx, via[id], ob, id, keys)
		if err != nil {
			return nil, err
		}
		isClient := func(cred inventory.Credential) bool { return cred.Key != "" && clients[cred.Path] == cred.Key }

		for _, s := range inv.Services() {
			s.Credentials = slices.DeleteFunc(slices.Clone(s.Credentials), isClient)
			for _, path := range notReissued(ob, id, keys, s) {
				hosts.Add(path+", which "+plain.Line(s.String())+" uses", string(id))
			}
		}
		for _, s := range append(slices.Clone(inv.Others), inv.Components[model.Containerd]) {
			managed := lists.Without(lists.Map(issuedBy(ob, keys, s), plain.Line), notReissued(ob, id, keys, s))
			if s.IsUnit() && len(managed) > 0 || slices.ContainsFunc(s.Credentials, isClient) {
				restarts.Add(plain.Line(s.String()), string(id))
			}
		}
	}

	for what, on := range hosts.All() {
		notes = append(notes, fmt.Sprintf("the certificate in %s on %s, is not reissued: replace it before the old CA is removed", what,
			lists.Abridge(on, ", ", 5)))
	}
	for name, on := range restarts.All() {
		notes = append(notes, fmt.Sprintf("%s on %s gets a new certificate during this rotation, but is not restarted: unless it reloads "+
			"its certificate and CA, restart it after each phase, for which --now leaves no time", name, lists.Abridge(on, ", ", 5)))
	}
	return notes, nil
}

// etcdClients returns the Keys of certs.EtcdClients, if a service may use one of them.
func etcdClients(ctx context.Context, from host.Runner, ob *observe.Observation, id model.HostID,
	keys []model.Key) (map[string]string, error) {
	usesUnmanaged := func(s inventory.Service) bool { return len(notReissued(ob, id, []model.Key{model.EtcdCA}, s)) > 0 }
	if !slices.Contains(keys, model.EtcdCA) || !slices.ContainsFunc(ob.Facts[id].Inventory.Services(), usesUnmanaged) {
		return nil, nil
	}

	fromOldCA := func(c *x509.Certificate) bool { return isIssuedBy(ob.Shared.EtcdCA, pki.PEM(c)) }
	found, err := certs.FindEtcdClients(ctx, from, ob.Goal.Layout.PKI, ob.Goal.Host(id), ob.Facts[id].Files, fromOldCA)
	return found.Keys, err
}

// notReissued returns the paths of a service's certificates from these CAs that quorate does not manage.
func notReissued(ob *observe.Observation, id model.HostID, keys []model.Key, s inventory.Service) []string {
	kubelet := ob.Facts[id].Inventory.Kubelet(ob.Goal.Layout.Kubelet)
	managed := append(lists.Map(ob.Goal.Host(id).Certs, func(c pki.Cert) string { return c.Path }), kubelet.Kubeconfig, kubelet.ClientPEM,
		kubelet.ServerPEM())
	if s.IsPod() && ob.Have.Hosts[id].KubeVIP.Running {
		managed = append(managed, ob.Goal.Layout.PKI.ConfFile(pki.SuperAdminConf))
	}

	return lists.Map(lists.Without(issuedBy(ob, keys, s), managed), plain.Line)
}

// issuedBy returns the paths of a service's certificates from these CAs, other than for bootstrapping.
func issuedBy(ob *observe.Observation, keys []model.Key, s inventory.Service) (paths []string) {
	for _, cred := range s.Credentials {
		isIssuer := func(k model.Key) bool { return isIssuedBy(ob.Shared.Of(k), cred.PEM) }
		if !cred.ForBootstrap && slices.ContainsFunc(keys, isIssuer) {
			paths = lists.Add(paths, cred.Path)
		}
	}
	return paths
}

func isIssuedBy(ca pki.Signer, cert []byte) bool {
	is, err := pki.Inspect(cert, ca.Cert)
	return err == nil && is.IssuedByUs
}
