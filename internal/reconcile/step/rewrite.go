package step

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

const (
	storedSecrets = "/registry/secrets/"
	rewriters     = 32
)

// rewriteSecrets rewrites Secrets until etcd's raw values show that all are encrypted with the current key. Those values also show what
// an interrupted run has left to do.
func rewriteSecrets(ctx context.Context, e Env, on model.HostID) error {
	prefix, err := e.Shared.StoredPrefix()
	if err != nil {
		return err
	}
	voter, found := precond.Anyone(e.Have, precond.Votes)
	if !found {
		return errors.New("no healthy etcd member could be queried")
	}
	store, errEtcd := e.EtcdOn(ctx, voter)
	api, errAPI := e.API(ctx)
	if err := errors.Join(errEtcd, errAPI); err != nil {
		return err
	}
	for again := false; ; again = true {
		old, all, err := store.KeysWithoutPrefix(ctx, storedSecrets, prefix)
		switch {
		case err != nil:
			return err
		case len(old) == 0:
			e.Say("%s: verified that all %d Secrets in etcd begin with %s", voter, all, prefix)
			return nil
		case again:
			return fmt.Errorf("%d Secrets, such as %s, are not encrypted with the new key even after being rewritten; the old key is kept",
				len(old), old[0])
		}
		done := all - len(old)
		for part := range slices.Chunk(old, 1000) {
			if err := touch(ctx, api, part); err != nil {
				return err
			}
			done += len(part)
			e.Say("%s: rewrote %d of %d Secrets", on, done, all)
		}
	}
}

// touch applies an empty patch to the Secrets. An API server rewrites an object that it decrypted with an older key.
func touch(ctx context.Context, api *kubeapi.Client, names []string) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(rewriters)
	for _, name := range names {
		g.Go(func() error {
			err := api.MergePatch(ctx, "/api/v1/namespaces/"+strings.Replace(name, "/", "/secrets/", 1), map[string]any{})
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			return err
		})
	}
	return g.Wait()
}
