package certs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

const rewriters = 32

// rewriteEncrypted rewrites the objects that the encryption key is for, until etcd's raw values show that all are encrypted with the
// current key. Those values also show what an interrupted run has left to do.
func rewriteEncrypted(ctx context.Context, e remote.Env, on model.HostID) error {
	use, err := e.Shared.Encrypted()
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
	for _, resource := range use.Resources {
		r := rewriter{store: store, api: api, prefix: use.Prefix}
		r.resource, r.group, _ = strings.Cut(resource, ".")
		r.name = cmp.Or(map[string]string{"secrets": "Secrets", "configmaps": "ConfigMaps"}[resource], resource)
		all, err := r.run(ctx, func(done, all int) { e.Say("%s: rewrote %d of %d %s", on, done, all, r.name) })
		if err != nil {
			return err
		}
		e.Say("%s: verified that all %d %s in etcd begin with %s", voter, all, r.name, use.Prefix)
	}
	return nil
}

// rewriter rewrites the objects of one resource: a core resource, or a custom one.
type rewriter struct {
	store           *etcd.Client
	api             *kubeapi.Client
	resource, group string
	name            string // for messages
	prefix          string // of the values that need no rewriting
}

// run returns the number of objects.
func (r rewriter) run(ctx context.Context, progress func(done, all int)) (int, error) {
	for again := false; ; again = true {
		old, all, err := r.store.KeysWithoutPrefix(ctx, path.Join("/registry", r.group, r.resource)+"/", r.prefix)
		switch {
		case err != nil || len(old) == 0:
			return all, err
		case again:
			return all, fmt.Errorf("%d %s, such as %s, could not be rewritten with the new key, so the old key is kept; if their "+
				"namespace no longer exists, create it, then run the same command again", len(old), r.name, old[0])
		}
		base, err := r.base(ctx)
		if err != nil {
			return all, err
		}
		done := all - len(old)
		for part := range slices.Chunk(old, 1000) {
			if err := r.touch(ctx, base, part); err != nil {
				return all, err
			}
			done += len(part)
			progress(done, all)
		}
	}
}

// base returns the API path of the resource's group, in a version that is served.
func (r rewriter) base(ctx context.Context) (string, error) {
	if r.group == "" {
		return "/api/v1", nil
	}
	var definition struct {
		Spec struct {
			Versions []struct {
				Name   string
				Served bool
			}
		}
	}
	if err := r.api.Read(ctx, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"+r.name, nil, &definition); err != nil {
		return "", err
	}
	for _, v := range definition.Spec.Versions {
		if v.Served {
			return path.Join("/apis", r.group, v.Name), nil
		}
	}
	return "", fmt.Errorf("no version of %s is served, so they cannot be rewritten; the old key is kept", r.name)
}

// touch applies an empty patch to objects, given as NAMESPACE/NAME or NAME. An API server rewrites an object that it decrypted with an
// older key.
func (r rewriter) touch(ctx context.Context, base string, names []string) error {
	return lists.InParallel(ctx, names, rewriters, func(ctx context.Context, name string) error {
		at := path.Join(base, r.resource, name)
		if namespace, name, namespaced := strings.Cut(name, "/"); namespaced {
			at = path.Join(base, "namespaces", namespace, r.resource, name)
		}
		if err := r.api.MergePatch(ctx, at, map[string]any{}); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}
