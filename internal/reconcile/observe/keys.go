package observe

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// Keyring holds the cluster's keys, as collected from all hosts.
type Keyring struct {
	Shared   *pki.Shared                 // nil if no reachable host has a complete set
	held     map[model.HostID]pki.Shared // the complete sets that are trusted
	partial  map[model.HostID]bool
	public   map[model.HostID][]byte     // CA certificates
	Claimed  map[model.HostID]pki.Shared // complete sets on hosts other than control plane nodes, which are not trusted
	facts    map[model.HostID]inspect.Facts
	at       layout.PKI
	conflict model.Problem
	remains  *pki.Shared // see salvage
	Err      error       // why the first control plane node with an unusable set cannot be used
}

// ReadKeys takes the cluster's keys only from current or former control plane nodes. Any other host could present the keys of a cluster
// of its own.
func ReadKeys(g *goal.Goal, facts map[model.HostID]inspect.Facts, former []model.HostID) Keyring {
	at := keysAt(g, facts)
	k := Keyring{held: map[model.HostID]pki.Shared{}, partial: map[model.HostID]bool{}, public: map[model.HostID][]byte{}, facts: facts,
		at: at, Claimed: map[model.HostID]pki.Shared{}}
	keyless := map[model.HostID]pki.Shared{}
	for _, id := range slices.Sorted(maps.Keys(facts)) {
		f := facts[id]
		if f.Err != nil {
			continue
		}
		for _, path := range []string{at.EtcdCA.Cert, at.CA.Cert} {
			if ca, ok := f.Files[path]; ok {
				k.public[id] = ca
			}
		}
		s, err := pki.ParseKeyless(withEtcdCAKey(g, facts, withCAKey(g, f.Files)), at)
		s.ID = pki.ParseID(f.Files[g.Layout.Own.ID])
		trusted := g.Host(id).Node.ControlPlane || slices.Contains(former, id)
		switch {
		case err == nil && len(s.MissingKeys()) > 0:
			if k.partial[id] = true; trusted {
				keyless[id] = s
			}
		case err == nil && !trusted && isAdoptedWorker(g, id, f): // some guides copy all keys to every node
		case err == nil && !trusted:
			k.Claimed[id] = s
		case err == nil:
			k.held[id] = s
		case f.Files[at.CA.Key] != nil || f.Files[at.SAKey] != nil || !errors.Is(err, fs.ErrNotExist):
			if k.partial[id] = true; trusted && k.Err == nil {
				k.Err = fmt.Errorf("%s: %w", id, err)
				if at.KeyElsewhere {
					k.Err = fmt.Errorf("%w (spec.pki.caKeyFile takes the place of %s)", k.Err, at.CA.Key)
				}
			}
		}
	}
	if len(k.held) == 0 {
		k.withoutCAKeys(g, keyless)
	}
	if len(k.held) == 0 && g.Backup == nil {
		k.salvage(g)
	}
	if k.Shared, k.conflict = newest(k.held); len(k.held) == 0 && g.Backup != nil {
		k.Shared = &g.Backup.Keys
	}
	for id, s := range k.Claimed {
		if k.Shared != nil && follows(*k.Shared, s) {
			k.held[id] = s // a control plane node that is becoming a worker
		}
	}
	return k
}

// isAdoptedWorker reports whether an adopted host is a worker with no trace of a control plane other than keys.
func isAdoptedWorker(g *goal.Goal, id model.HostID, f inspect.Facts) bool {
	h := g.Host(id)
	return h.Origin.Found() && h.Node.Worker && !f.Data && !f.Services[model.APIServer].Installed
}

// Candidate returns the keys to try when only hosts other than the file's control plane nodes have any: those hosts may have been control
// plane nodes in the last applied file. It returns nil if any evidence contradicts these keys.
func (k Keyring) Candidate(g *goal.Goal) *pki.Shared {
	var one *pki.Shared
	for _, s := range k.Claimed {
		if one != nil && one.Digest() != s.Digest() {
			return nil
		}
		one = &s
	}
	if one == nil || k.Shared != nil {
		return nil
	}
	for id, h := range g.Hosts {
		f, queried := k.facts[id]
		if h.Node.ControlPlane && (!queried || f.Err != nil || k.partial[id]) {
			return nil
		}
	}
	for id, ca := range k.public {
		if k.facts[id].Marker != "" && !sameOrEarlier(ca, one.CA) && !sameOrEarlier(ca, one.EtcdCA) {
			return nil
		}
	}
	return one
}

// created returns whether the keys exist anywhere. If none were found but a control plane node was not observed, that is unknown.
func (k Keyring) created(g *goal.Goal) model.Known[bool] {
	if k.Shared != nil || len(k.partial) > 0 || len(k.public) > 0 {
		return model.Is(true)
	}
	for id, h := range g.Want.Hosts {
		if f, ok := k.facts[id]; h.Roles.Has(model.ControlPlane) && (!ok || f.Err != nil) {
			return model.Unknown[bool](fmt.Sprintf("%s could not be observed", id))
		}
	}
	return model.Is(false)
}

// state returns which keys a host holds, relative to those that its roles need.
func (k Keyring) state(n topology.Node, id model.HostID, f inspect.Facts) model.Keys {
	if _, holds := k.held[id]; holds {
		return model.SharedKeys
	}
	if _, other := k.Claimed[id]; other && k.Shared != nil {
		return model.OtherKeys
	}
	// Stray keys on a host that needs none are ignored.
	if k.partial[id] && (n.ControlPlane || k.Shared == nil) {
		return model.PartialKeys
	}
	if k.Shared == nil {
		if k.public[id] != nil {
			return model.PublicKeys
		}
		return model.NoKeys
	}
	have := 0
	public := k.Shared.PublicFiles(n, k.at)
	if len(public) == 0 && n.Etcd { // a host of an unmanaged etcd
		return model.PublicKeys
	}
	for _, p := range public {
		got := f.Files[p.Path]
		switch there := pki.IsPEM(got); {
		case there && !bytes.Equal(bytes.TrimSpace(got), bytes.TrimSpace(p.Content)) && !k.Shared.Recognizes(got):
			return model.OtherKeys
		case there:
			have++
		}
	}
	switch have {
	case 0:
		return model.NoKeys
	case len(public):
		return model.PublicKeys
	}
	return model.PartialKeys
}

// ca returns the CA certificate against which a host's certificates are verified: the cluster's or, while no control plane node responds,
// the host's own copy.
func (k Keyring) ca(of pki.CA, f inspect.Facts) []byte {
	if k.Shared != nil {
		if a, err := k.Shared.Signer(of); err == nil {
			return a.Cert
		}
	}
	return f.Files[of.Path(k.at)]
}

// withCAKey adds the CA key from the operator's machine to a host's files.
func withCAKey(g *goal.Goal, files map[string][]byte) map[string][]byte {
	at := g.Layout.PKI
	if !at.KeyElsewhere || files[at.SAKey] == nil {
		return files
	}
	files = maps.Clone(files)
	files[at.CA.Key] = g.Artifacts.CAKey
	return files
}

// borrowsEtcdCAKey reports whether a host's keys are complete only with the key of etcd's own CA from another host.
func (k Keyring) borrowsEtcdCAKey(id model.HostID) bool {
	return len(k.held[id].EtcdCA.Key) > 0 && k.at.EtcdCA.Key != k.at.CA.Key && k.facts[id].Files[k.at.EtcdCA.Key] == nil
}

// Issuer returns the CA certificate against which a host's certificates are verified.
func (o *Observation) Issuer(of pki.CA, f inspect.Facts) []byte {
	return Keyring{Shared: o.Shared, at: o.Goal.Layout.PKI}.ca(of, f)
}
