package observe

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// newest returns the latest of the keys that control plane nodes hold, with the cluster's ID, and describes any conflict between them.
func newest(held map[model.HostID]pki.Shared) (latest *pki.Shared, conflict model.Problem) {
	ids := slices.Sorted(maps.Keys(held))
	for _, id := range ids {
		if s := held[id]; latest == nil {
			latest = &s
		} else if follows(s, *latest) {
			s.ID = cmp.Or(latest.ID, s.ID)
			latest = &s
		} else if follows(*latest, s) {
			latest.ID = cmp.Or(latest.ID, s.ID)
		}
	}
	if !slices.ContainsFunc(ids, func(id model.HostID) bool { return !follows(*latest, held[id]) }) {
		return latest, model.Problem{}
	}
	var of []string
	strangers := false
	for _, id := range ids {
		s := held[id]
		of = append(of, fmt.Sprintf("%s (%.8s)", id, s.Digest()))
		strangers = strangers || s.ClusterID() != latest.ClusterID() || !sameOrEarlier(s.CA.Cert, latest.CA)
	}
	if strangers {
		return latest, model.Problemf("the hosts hold keys of different clusters: %s", strings.Join(of, ", ")).
			WithFix("nothing will be changed until it is clear which cluster is meant: remove the wrong hosts from the file, or " +
				"reset them")
	}
	return latest, model.Problemf("the control plane nodes hold different keys, which no quorate key rotation explains: %s",
		strings.Join(of, ", ")).
		WithFix("nothing will be changed until they match: copy the correct keys to the other hosts, or reset those hosts")
}

// sameOrEarlier reports whether a host's certificate file is that of a CA, in its current generation or an earlier one.
func sameOrEarlier(file []byte, ca pki.Signer) bool {
	return bytes.Equal(bytes.TrimSpace(file), bytes.TrimSpace(ca.Cert)) || ca.Recognizes(file)
}

// follows reports whether s is the same as old, or a later generation from the same cluster.
func follows(s, old pki.Shared) bool {
	return s.Supersedes(old) && (s.ID == "" || old.ID == "" || s.ID == old.ID || s.Digest() == old.Digest())
}

// generations returns the cluster's newest key generations.
func (k Keyring) generations() (none model.Generations) {
	if k.Shared == nil {
		return none
	}
	return k.Shared.Generations()
}

// generationOf records which generation of the keys a host holds, and marks the components that are running with an earlier one.
func (k Keyring) generationOf(h *model.Host, want *goal.Host, id model.HostID, f inspect.Facts) {
	s, holds := k.held[id]
	if holds {
		h.Keyring = model.Keyring{Generations: s.Generations(), LacksID: s.ID != k.Shared.ClusterID()}
	}
	k.caGenerations(h, id, f)
	for key := range model.NumKeys {
		if h.Keyring.Generations[key] == 0 {
			continue
		}
		if key == model.ServiceAccountKey && !bytes.Equal(f.Files[k.at.SAPub], s.ServiceAccount.Public) {
			h.Keyring.Generations[key]-- // interrupted between writing its two files
		}
		for _, v := range key.Readers() {
			if !h.MustReread(v, h.Keyring.Generations[key]) {
				continue
			}
			reads := service.Service{Once: want.KeyPaths(v, key)}
			if f.Up(v) && (reads.HasReadOnce(f.Services[v]).Is(false) || key == model.EncryptionKey && lacksEncryption(f)) {
				h.Components[v].Running = model.OlderKeys()
			}
		}
	}
}
