package rehearse

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/snapfile"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// setup holds the options, versions and encryption configuration needed to serve a snapshot.
type setup struct {
	scratch.Options
	versions   artifact.Versions
	encryption []byte
}

// setup works out how to serve a snapshot. It prefers what is stored with the snapshot, because nothing else remains if the cluster is
// lost.
func (j Job) setup(ctx context.Context, snap *snapfile.File, r *Result) (s setup, err error) {
	bundle, err := j.bundle(ctx, snap, r)
	if err != nil {
		return s, err
	}
	for _, what := range bundle.Missing {
		r.Notes = append(r.Notes, "a restore onto new machines also needs "+what)
	}
	file, err := j.clusterFile(bundle)
	if err != nil {
		return s, err
	}
	if s.versions, err = goal.VersionsOf(file); err != nil {
		return s, err
	}
	s.Options = scratch.OptionsOf(file)
	for _, h := range bundle.Hosts {
		for _, flag := range h.APIServer {
			name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
			if name == "etcd-prefix" || s.Flags[name] == "" && j.Cluster == nil { // the cluster may have been upgraded since
				s.Flags[name] = value
			}
		}
	}
	keys, _, err := pki.Shared{Encryption: bundle.Encryption(goal.LayoutOf(file).PKI)}.Readmit()
	s.encryption = keys.Encryption
	return s, err
}

func (j Job) bundle(ctx context.Context, snap *snapfile.File, r *Result) (*files.Bundle, error) {
	switch {
	case snap.WithKeys:
		return snap.Bundle()
	case j.Cluster == nil || j.Cluster.Seen.Shared == nil:
		return nil, fmt.Errorf("no keys are stored with %s, and the cluster's could not be read; put them next to it as %s, or name the "+
			"file of the running cluster with -f", snap.Name(), snap.Path+etcd.KeysSuffix)
	}
	r.Notes = append(r.Notes, "no keys are stored with the snapshot, so the cluster's were used: keep a copy of them (etcd snapshot save "+
		"--with-keys)")
	if seen := j.Cluster.Seen; seen.Have.Conflict != "" { // a conflict blocks backups and changes, but not a rehearsal
		return files.Collect(*seen.Shared, seen.Goal.Layout), nil
	}
	return j.Cluster.Bundle(ctx)
}

func (j Job) clusterFile(bundle *files.Bundle) (*spec.Cluster, error) {
	switch {
	case j.Cluster != nil:
		return j.Cluster.Seen.Goal.File, nil
	case len(bundle.ClusterFile) == 0:
		return nil, errors.New("the snapshot's keys were saved without a cluster file, so its Kubernetes version is unknown; name the " +
			"cluster file with -f")
	}
	file, _, err := spec.Check("cluster.yaml", bundle.ClusterFile)
	if err != nil {
		return nil, fmt.Errorf("read the cluster file that is stored with the keys (-f names another): %w", err)
	}
	return file, nil
}

// undecryptable describes each key that a snapshot's values need and an encryption configuration lacks.
func undecryptable(snapshot string, config []byte) (problems []string, err error) {
	db, err := etcd.OpenDatabase(snapshot)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	problems, tried := []string{}, map[string]bool{}
	err = db.Live("", func(kv *mvccpb.KeyValue) error {
		key := etcd.EncryptedWith(kv.Value)
		if key != "" && !tried[key] && !pki.Decrypts(config, kv.Key, kv.Value) {
			problems = append(problems, fmt.Sprintf("%s is encrypted with the key %s, which is not among the keys that were used", kv.Key, key))
		}
		tried[key] = true
		return nil
	})
	return problems, err
}
