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

// Keyring is what the hosts together hold of the cluster's keys.
type Keyring struct {
	Shared   *pki.Shared                 // nil: no reachable host holds them whole
	held     map[model.HostID]pki.Shared // whole sets that count
	partial  map[model.HostID]bool
	public   map[model.HostID][]byte     // CA certificates
	Claimed  map[model.HostID]pki.Shared // whole sets on hosts that are no control planes: they count for nothing
	facts    map[model.HostID]inspect.Facts
	at       layout.PKI
	conflict string
	Err      error // why the first control plane node with an unusable set cannot be used
}

// ReadKeys takes the cluster's keys from control planes of the file, or else
// from former ones: any other host could hold those of a cluster of its own.
func ReadKeys(g *goal.Goal, facts map[model.HostID]inspect.Facts, former []model.HostID) Keyring {
	at := g.Layout.PKI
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
	if k.Shared, k.conflict = newest(k.held); len(k.held) == 0 && g.Backup != nil {
		k.Shared = &g.Backup.Keys
	}
	for id, s := range k.Claimed {
		if k.Shared != nil && follows(*k.Shared, s) {
			k.held[id] = s // a control plane that becomes a worker
		}
	}
	return k
}

// Candidate are keys that only hosts have which are no control planes by the
// file: it may have named them so when it was applied last. Nothing may speak
// against them.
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
		f, asked := k.facts[id]
		if h.Node.ControlPlane && (!asked || f.Err != nil || k.partial[id]) {
			return nil
		}
	}
	for id, ca := range k.public {
		if ca = bytes.TrimSpace(ca); k.facts[id].Marker != "" && !bytes.Equal(ca, bytes.TrimSpace(one.CA.Cert)) &&
			!bytes.Equal(ca, bytes.TrimSpace(one.EtcdCA.Cert)) {
			return nil
		}
	}
	return one
}

// minted says whether the keys exist anywhere. With one control plane unseen,
// that none was found elsewhere proves nothing.
func (k Keyring) minted(g *goal.Goal) model.Known[bool] {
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

// state says which of the keys a host holds, by its part in the cluster.
func (k Keyring) state(n topology.Node, id model.HostID, f inspect.Facts) model.Keys {
	if _, holds := k.held[id]; holds {
		return model.SharedKeys
	}
	if _, other := k.Claimed[id]; other && k.Shared != nil {
		return model.OtherKeys
	}
	// Keys beside them on a host that needs none are no concern of the cluster's.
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
	if len(public) == 0 && n.Etcd { // others keep what it has
		return model.PublicKeys
	}
	for _, p := range public {
		switch got, there := f.Files[p.Path]; {
		case there && !bytes.Equal(bytes.TrimSpace(got), bytes.TrimSpace(p.Content)):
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

// ca is the certificate by which a host's leaves are judged: the cluster's, or
// while no control plane answers, the one the host holds.
func (k Keyring) ca(of pki.CA, f inspect.Facts) []byte {
	if k.Shared != nil {
		if a, err := k.Shared.Signer(of); err == nil {
			return a.Cert
		}
	}
	return f.Files[of.Path(k.at)]
}

// withCAKey are the files of a host with the key that lies on the operator's machine.
func withCAKey(g *goal.Goal, files map[string][]byte) map[string][]byte {
	at := g.Layout.PKI
	if !at.KeyElsewhere || files[at.SAKey] == nil {
		return files
	}
	files = maps.Clone(files)
	files[at.CA.Key] = g.Artifacts.CAKey
	return files
}

// withEtcdCAKey adds the key of an adopted etcd unit's CA to the files of a control plane node: installers may keep that key on
// dedicated members only, or on the first one.
func withEtcdCAKey(g *goal.Goal, facts map[model.HostID]inspect.Facts, files map[string][]byte) map[string][]byte {
	at := g.Layout.PKI
	if !at.EtcdUnit || files[at.SAKey] == nil || files[at.EtcdCA.Key] != nil {
		return files
	}
	for _, member := range g.Base.Members {
		key := facts[model.HostID(member.Name)].Files[at.EtcdCA.Key]
		if _, matches := pki.KeyOf(key, [][]byte{files[at.EtcdCA.Cert]}); matches {
			files = maps.Clone(files)
			files[at.EtcdCA.Key] = key
			break
		}
	}
	return files
}
