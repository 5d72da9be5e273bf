package undo

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/snapfile"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/limits"
)

// Storage is how a cluster's API servers store objects.
type Storage struct {
	scratch.Options
	Encryption []byte
}

// StorageOf reads the API server's flags and encryption configuration from a control plane node.
func StorageOf(ctx context.Context, g *etcdadmin.Guard) (Storage, error) {
	bundle, err := g.Bundle(ctx)
	if err != nil {
		return Storage{}, err
	}
	s := Storage{Options: scratch.OptionsOf(g.Seen.Goal.File)}
	for _, h := range bundle.Hosts {
		for _, flag := range h.APIServer {
			name, value, _ := strings.Cut(strings.TrimLeft(flag, "-"), "=")
			s.Flags[name] = value
		}
	}
	return s, s.useKeys(bundle, g)
}

// useKeys accepts the retired keys again, because old versions of an object may need them.
func (s *Storage) useKeys(bundle *files.Bundle, g *etcdadmin.Guard) error {
	keys, _, err := pki.Shared{Encryption: bundle.Encryption(g.Seen.Goal.Layout.PKI)}.Readmit()
	if len(keys.Encryption) > 0 {
		s.Encryption = keys.Encryption
	}
	return err
}

// Scratch returns a function that starts server, with the binaries that get returns.
func (s Storage) Scratch(server *scratch.Server, get func() ([]artifact.File, error)) Scratch {
	return func(ctx context.Context) (*kubeapi.Client, clientv3.KV, error) {
		binaries, err := get()
		if err != nil {
			return nil, nil, err
		}
		api, err := server.Serve(context.WithoutCancel(ctx), binaries, "", s.Encryption, s.Options) // until the server is closed
		if err != nil {
			return nil, nil, err
		}
		client, err := server.Etcd() // its connection ends with the server
		return api, client, err
	}
}

// InFile makes a snapshot the only source. If it has keys with it, they replace the cluster's in storage.
func (s *Sources) InFile(f *snapfile.File, g *etcdadmin.Guard, storage *Storage) error {
	if f.Problem != "" {
		return fmt.Errorf("%s is BROKEN: %s", f.Name(), f.Problem)
	}
	if s.File = SnapshotFile(f.Name(), f.Plain, f.Time); !f.WithKeys {
		return nil
	}
	bundle, err := f.Bundle()
	if err != nil {
		return err
	}
	return storage.useKeys(bundle, g)
}

// InLocation makes the backups in a location the only sources.
func (s *Sources) InLocation(name string, catalog history.Catalog) {
	s.Location, s.Catalog = name, func(context.Context) (history.Catalog, []string) { return catalog, nil }
}

// OnHosts makes the hosts and the live etcd the sources.
func (s *Sources) OnHosts(g *etcdadmin.Guard, savedDir string) {
	s.SavedDir, s.Recorded = savedDir, g.Seen.Goal.File.Spec.History() != nil
	s.Catalog = func(ctx context.Context) (history.Catalog, []string) {
		hosted := backup.OnHosts(ctx, g.Hosts, g.Seen)
		return hosted.Catalog, hosted.Problems
	}
	s.Save = func(ctx context.Context, file string) error {
		at, err := g.Source("")
		if err == nil {
			_, err = g.SaveHere(ctx, at, file, false)
		}
		return err
	}
	s.Since = func(ctx context.Context, revision int64) ([]Change, error) {
		client, err := g.Leader(ctx)
		if err != nil {
			return nil, err
		}
		return changesSince(ctx, client.Etcd, revision)
	}
}

// changesSince reads the changes after a revision from etcd. It fails if they are compacted.
func changesSince(ctx context.Context, client *clientv3.Client, revision int64) (all []Change, err error) {
	ctx, cancel := limits.With(ctx, limits.Search)
	defer cancel()
	now, err := client.Get(ctx, "/", clientv3.WithRev(revision), clientv3.WithCountOnly())
	if err != nil || now.Header.Revision == revision {
		return nil, err
	}
	for response := range client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(revision+1), clientv3.WithFragment()) {
		if err := response.Err(); err != nil {
			return nil, err
		}
		for _, ev := range response.Events {
			all = append(all, changeOf(ev.Kv.ModRevision, ev.Kv, ev.Type == mvccpb.DELETE))
		}
		if len(all) > 0 && all[len(all)-1].Revision >= now.Header.Revision {
			return all, nil
		}
	}
	return nil, errors.Join(fmt.Errorf("the watch ended before revision %d", now.Header.Revision), ctx.Err())
}
