package agent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
)

// etcdState is the state of etcd that a host last saw. Uploaded keys are labelled with it, so that those from a node that comes back
// after a restore are not mistaken for the newest.
type etcdState struct {
	Cluster  uint64 `json:"clusterID,string"`
	Revision int64  `json:"revision"`
}

// etcdState queries etcd. If no member responds, it returns the state at the last upload.
func (r *round) etcdState(ctx context.Context) etcdState {
	state := r.uploads.Keys.Etcd
	_ = r.withEtcd(ctx, func(c *etcd.Client) error {
		ctx, cancel := limits.With(ctx, limits.Query)
		defer cancel()
		got, err := c.Etcd.Get(ctx, lastKey, clientv3.WithSerializable(), clientv3.WithCountOnly())
		if err == nil {
			state = etcdState{got.Header.ClusterId, got.Header.Revision}
		}
		return err
	})
	return state
}

// backUpKeys uploads the keys when they, the configuration or etcd's ID have changed, and again with every snapshot of the cluster,
// so that a lifecycle rule never expires the only copy.
func (r *round) backUpKeys(ctx context.Context) error {
	bundle, err := r.bundle(ctx)
	if err != nil {
		return err
	}
	r.report.Backup.Missing = bundle.Missing
	digest, err := bundle.Digest()
	if err != nil {
		return err
	}
	sent := &r.uploads.Keys
	newest := last{At: sent.Snapshot}
	_ = r.withEtcd(ctx, func(c *etcd.Client) error { // without etcd, only the interval applies
		_, err := getJSON(ctx, c, lastKey, &newest)
		return err
	})
	recent := sent.Snapshot.Equal(newest.At) && r.now.Sub(sent.At).Abs() < r.every()+uploadGrace
	state := r.etcdState(ctx)
	if !r.forced && recent && sent.Target == r.target() && sent.Digest == digest && sent.Etcd.Cluster == state.Cluster {
		return nil
	}
	if err := r.uploadKeys(ctx, bundle, state); err != nil {
		return err
	}
	sent.Target, sent.Digest, sent.At, sent.Snapshot, sent.Etcd = r.target(), digest, r.now, newest.At, state
	r.did("backed up the cluster's keys to %s", r.report.Backup.Location)
	return writeJSON(r.at.Own.Keep.Uploads, r.uploads)
}

// bundle collects everything besides etcd's data that a restore needs. Snapshots are compared with it even if it cannot be uploaded.
func (r *round) bundle(ctx context.Context) (*files.Bundle, error) {
	var cluster KeysConfig
	if err := readJSON(r.at.Own.Keep.ClusterFile, &cluster); err != nil {
		return nil, err
	}
	h, err := files.ReadHost(ctx, host.Local(r.Host), cluster.Layout)
	if err != nil {
		return nil, err
	}
	h.Address, h.SecondAddress = cluster.Address, cluster.SecondAddress
	keys := r.shared
	id, _ := os.ReadFile(r.at.Own.ID) // older clusters have none
	keys.ID = cmp.Or(string(bytes.TrimSpace(id)), keys.ID)
	bundle := files.Collect(keys, cluster.Layout, h)
	bundle.ClusterFile, bundle.Attachments = []byte(cluster.ClusterFile), cluster.Attachments
	bundle.Missing = append(bundle.Missing, cluster.Missing...)
	r.keys = bundle
	for _, path := range cluster.Manifests {
		if _, has := h.Files[path]; !has {
			return nil, fmt.Errorf("%s is missing, and a restore needs it", path)
		}
	}
	return bundle, nil
}

func (r *round) uploadKeys(ctx context.Context, bundle *files.Bundle, state etcdState) error {
	now := time.Now()
	text, err := bundle.Tar(now)
	if err != nil {
		return err
	}
	m := archive.Manifest{Kind: archive.Keys, Time: now, Missing: bundle.Missing, EtcdClusterID: state.Cluster, Revision: state.Revision,
		Generation: new(bundle.Generation())}
	m.NameCAs(r.shared)
	signer, err := r.signer(m.Kind)
	if err != nil {
		return err
	}
	read, err := signer.OpenKeys(text)
	if err != nil {
		return fmt.Errorf("a restore would refuse them: %w", err)
	}
	name, err := r.upload(ctx, m, bytes.NewReader(text), nil)
	if err == nil {
		r.keys, r.made.Keys = read, name
	}
	return err
}

// UploadKeys uploads this control plane node's current keys, even while the timer is running.
func UploadKeys(ctx context.Context, at layout.Layout) error {
	r, err := load(at, time.Now(), nil)
	if err != nil {
		return err
	}
	if !r.ControlPlane || r.Keep.Backup == nil {
		return errors.New("this machine is not a control plane node of a cluster with spec.keep.backup")
	}
	if err := r.readKeys(); err != nil {
		return err
	}
	bundle, err := r.bundle(ctx)
	if err != nil {
		return err
	}
	r.readUploads()
	return r.uploadKeys(ctx, bundle, r.etcdState(ctx))
}
