package nodes

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// seenElsewhere returns what to destroy on a removed host, after verifying that a remaining host has a copy: the digests of the cluster's
// keys, and "data" if its etcd data belongs to the live cluster and a snapshot was saved elsewhere. The data of any other cluster may be
// the only copy of something.
func (s Clean) seenElsewhere(ctx context.Context, e remote.Env) (mustGo []string, err error) {
	shared, at, err := s.readBack(ctx, e)
	if err != nil {
		return nil, fmt.Errorf("%s: its copies of the cluster's keys are destroyed only after another host's copies are verified, which "+
			"failed: %w; to keep its copies, use --keep-keys", s.ID, err)
	}
	e.Say("%s: verified the cluster's keys on %s", s.ID, at)
	for _, f := range shared.Files(e.Goal.Layout.PKI) {
		mustGo = append(mustGo, fmt.Sprintf("%x", sha256.Sum256(f.Content)))
	}
	if e.DataOf == "" || e.DataOf != e.LivingEtcd {
		return mustGo, nil
	}
	if _, err := remote.Sh(ctx, e, "stop the removed etcd member", stopRemovedScript,
		e.Goal.Layout.UnitPath(model.Etcd), e.Goal.Want.Name); err != nil {
		return nil, remote.WithStderr(err)
	}
	if err := remote.SaveSnapshot(ctx, e, remote.StayingVoters(e, s.ID)); err != nil {
		e.Say("no snapshot was saved, so %s keeps its etcd data: %v", s.ID, err)
		return mustGo, nil
	}
	return append(mustGo, "data"), nil
}

// stopRemovedScript stops etcd if quorate wrote its unit. A removed member exits, and systemd would restart it throughout the snapshot.
// Each start makes the other members hash their databases, which stalls them.
const stopRemovedScript = `! grep -qsxF "X-Quorate=$2" "$1" || systemctl stop "${1##*/}"`

// readBack reads the cluster's keys from a remaining host.
func (s Clean) readBack(ctx context.Context, e remote.Env) (shared pki.Shared, at model.HostID, err error) {
	err = errors.New("no remaining host has them")
	for _, id := range e.Have.IDs() {
		other := e.Have.Hosts[id]
		if id == s.ID || !precond.HoldsKeys(other) || other.Roles == 0 || other.BecomesWorker || e.On(id) == nil {
			continue
		}
		read := func(path string) ([]byte, error) {
			text, err := e.On(id).ReadFile(ctx, path)
			if path == e.Goal.Layout.PKI.EtcdCA.Key && errors.Is(err, fs.ErrNotExist) {
				return s.etcdCAKey(ctx, e)
			}
			return text, err
		}
		if shared, err = pki.ReadKeyless(read, e.Goal.Layout.PKI); err != nil {
			err = fmt.Errorf("%s: %w", id, err)
			continue
		}
		if e.Shared == nil || e.Shared.Digest() != shared.Digest() {
			err = fmt.Errorf("%s: its keys do not match the cluster's", id)
			continue
		}
		return shared, id, nil
	}
	return pki.Shared{}, "", err
}

// etcdCAKey reads the key of etcd's CA from a remaining member, since the control plane nodes of an adopted cluster may not have it.
func (s Clean) etcdCAKey(ctx context.Context, e remote.Env) ([]byte, error) {
	for _, id := range remote.StayingVoters(e, s.ID) {
		if key, err := e.On(id).ReadFile(ctx, e.Goal.Layout.PKI.EtcdCA.Key); !errors.Is(err, fs.ErrNotExist) {
			return key, err
		}
	}
	return nil, fs.ErrNotExist
}
