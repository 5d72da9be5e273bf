package observe

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// salvage makes the most of the control plane nodes' files when none has a usable set of keys. A node that has lost only public files
// counts as holding the keys, and gets those files back with its certificates. Otherwise, the remaining CAs still serve for queries.
func (k *Keyring) salvage(g *goal.Goal) {
	keyless := map[model.HostID]pki.Shared{}
	for _, id := range g.IDs() {
		f, want := k.facts[id], g.Host(id)
		// The public key of a hand-written API server may be one of its certificates, which a bare key cannot replace.
		if !k.partial[id] || !want.Node.ControlPlane || g.Layout.Origins.Cloned(model.APIServer) && !pki.IsPEM(f.Files[k.at.SAPub]) &&
			slices.ContainsFunc(want.Certs, func(c pki.Cert) bool { return c.Path == k.at.SAPub }) {
			continue
		}
		files := pki.WithPublic(withEtcdCAKey(g, k.facts, withCAKey(g, f.Files)), k.at, k.caCopies(g, f))
		s, err := pki.ParseKeyless(files, k.at)
		if s.ID = pki.ParseID(f.Files[g.Layout.Own.ID]); err == nil {
			keyless[id] = s
		} else if s, some := pki.ForQueries(files, k.at); some && k.remains == nil && want.Origin != model.FoundUnits {
			// Hand-written hosts are desired with whatever keys they have, so only the failed queries block their plans.
			k.remains = new(s.WithAdmin(time.Now(), f.Admins...))
		}
	}
	k.withoutCAKeys(g, keyless)
}

// caCopies returns the CA certificates of all hosts, and then those in one host's kubeconfigs.
func (k Keyring) caCopies(g *goal.Goal, own inspect.Facts) (copies [][]byte) {
	for _, id := range g.IDs() {
		for _, ca := range pki.CAs {
			copies = append(copies, k.facts[id].Files[ca.Path(k.at)])
		}
	}
	for _, at := range slices.Sorted(maps.Keys(own.Trusted)) {
		copies = append(copies, own.Trusted[at])
	}
	return copies
}

// ForQueries returns the keys with which to connect to etcd and the API servers, or nil. They may be incomplete.
func (k Keyring) ForQueries() *pki.Shared { return cmp.Or(k.Shared, k.remains) }

// ForQueries returns the keys with which to connect to etcd and the API servers, or nil. They may be incomplete.
func (o *Observation) ForQueries() *pki.Shared { return cmp.Or(o.Shared, o.remains) }
