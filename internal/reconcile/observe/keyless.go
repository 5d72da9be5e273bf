package observe

import (
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// withoutCAKeys falls back to incomplete sets of keys when no reachable host has a complete one. It uses the sets that lack the fewest CA
// keys, so that a key which one node still has is copied to the others.
func (k *Keyring) withoutCAKeys(g *goal.Goal, sets map[model.HostID]pki.Shared) {
	fewest := len(pki.CAs)
	for _, s := range sets {
		fewest = min(fewest, len(s.MissingKeys()))
	}
	var admins [][]byte
	for _, id := range g.IDs() {
		if _, ok := sets[id]; ok {
			admins = append(admins, k.facts[id].Admins...)
		}
	}
	var etcdClient pki.Signer // a host with its own paths has none
	for _, s := range sets {
		if s.EtcdClient.Cert != nil && s.EtcdClient.Key != nil {
			etcdClient = s.EtcdClient
		}
	}
	for id, s := range sets {
		if s.EtcdClient.Key == nil {
			s.EtcdClient = etcdClient
		}
		if len(s.MissingKeys()) == fewest {
			k.held[id] = s.WithAdmin(time.Now(), admins...)
			delete(k.partial, id)
		}
	}
}

// missingKeys explains the CA keys that the cluster lacks, if any.
func missingKeys(g *goal.Goal, shared *pki.Shared) (missing model.MissingKeys) {
	if shared == nil || len(shared.MissingKeys()) == 0 {
		return missing
	}
	fix := "copy it to a control plane node"
	switch {
	case len(shared.MissingKeys()) > 1:
		fix = "copy both to a control plane node"
	case shared.CA.Missing != "" && g.Layout.Origins.Adopted():
		fix += ", or set spec.pki.caKeyFile to a copy on this machine"
	}
	return model.MissingKeys{CA: shared.CA.Missing+shared.EtcdCA.Missing != "",
		Why: model.Problemf("no reachable control plane node has %s", strings.Join(shared.MissingKeys(), " or ")).WithFix("%s", fix)}
}

// MissingKeys returns a note about the CA keys that the cluster lacks, if any.
func (o *Observation) MissingKeys() []string {
	if why := o.Have.MissingKeys.Why.Error(); why != "" {
		return []string{"some certificates cannot be issued or renewed: " + why}
	}
	return nil
}
