package certs

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// podBatch is how many workloads restart at a time, each one pod after another.
const podBatch = 10

// OldPods returns the pods that may trust only the old Kubernetes CA, because most clients read it once. It leaves out those on nodes
// that are down, which read it when they start again.
func OldPods(pods []kubeapi.CAReader, have model.Cluster) []kubeapi.CAReader {
	return lists.Where(pods, func(p kubeapi.CAReader) bool { return p.Old && have.Hosts[model.HostID(p.Node)].Up() })
}

// Spares reports whether a pod is left running although it may not trust the new CA. SkipPods does not extend to the network plugin,
// which may need the API to start any other pod.
func (r CARotation) Spares(p kubeapi.CAReader) bool {
	evicted := r.RestartPods || r.SkipPods && p.Plugin
	return p.Owner == "" || !evicted
}

// PodNames lists pods for a message, up to a limit.
func PodNames(pods []kubeapi.CAReader, limit int) string {
	return lists.Abridge(lists.Map(pods, kubeapi.CAReader.String), ", ", limit)
}

// restartPods returns once the pods may meet the new CA: none is left that was created before it, or the operator has accepted those. The
// pods' own age shows what an interrupted run has left to do.
func (r CARotation) restartPods(ctx context.Context, e remote.Env) error {
	api, err := e.API(ctx)
	if err != nil {
		return err
	}
	roll := podRoll{CARotation: r, api: api, env: e, ready: map[string]int{}}
	patience, progress := time.Until(e.Drain.Until), time.Now()
	for evicted := 0; ; {
		begun := time.Now()
		pods, err := api.CAReaders(ctx, e.Shared.CA)
		if err != nil {
			return err
		}
		took := time.Since(begun)
		waits, err := roll.advance(ctx, pods)
		switch {
		case err != nil || waits == "":
			return err
		case roll.evicted > evicted:
			evicted, progress = roll.evicted, time.Now()
		case time.Since(progress) > patience:
			return fmt.Errorf("%w: not all pods have restarted, because %s; resolve that, then rotate again", remote.ErrBlocked, waits)
		}
		if !wait.Sleep(ctx, max(time.Second, 5*took)) {
			return fmt.Errorf("%s: %w", waits, context.Cause(ctx))
		}
	}
}

// RestartOldPods evicts the pods that have a controller and are older than the current certificate of the Kubernetes CA.
func RestartOldPods(ctx context.Context, e remote.Env) error {
	return CARotation{RestartPods: true, SkipPods: true}.restartPods(ctx, e)
}

// podRoll evicts pods so that no workload has more than one missing.
type podRoll struct {
	CARotation
	api interface {
		Evict(context.Context, kubeapi.Pod) (held string, err error)
	}
	env     remote.Env
	ready   map[string]int    // for each owner with a pod being replaced, how many were ready before
	begun   model.Set[string] // the owners of the pods that this run has evicted
	evicted int
}

// advance evicts the pods that are next, and returns what there is to wait for, or "" if nothing.
func (r *podRoll) advance(ctx context.Context, pods []kubeapi.CAReader) (waits string, err error) {
	old := OldPods(pods, r.env.Have)
	stay := lists.Where(old, r.Spares)
	if early := lists.Where(old, func(p kubeapi.CAReader) bool { return p.Early }); len(early) > 0 {
		return "the controller manager has not published it in the namespace " + early[0].Namespace, nil
	}
	if len(stay) > 0 && !r.SkipPods {
		return "", fmt.Errorf("%w: these pods may not trust the new CA: %s; re-create them, or rotate again with --skip-pods", remote.ErrBlocked,
			PodNames(stay, 10))
	}
	ready, missing := map[string]int{}, map[string]kubeapi.CAReader{}
	for _, p := range pods {
		ready[p.Owner] += model.Ordinal(p.Ready)
		if !p.Ready && (p.Recent || p.Ending) && (p.Node == "" || r.env.Have.Hosts[model.HostID(p.Node)].Up()) {
			missing[p.Owner] = p
		}
	}
	for owner, before := range r.ready {
		if ready[owner] >= before {
			delete(r.ready, owner)
		}
	}
	for _, p := range lists.Without(old, stay) {
		if _, busy := r.ready[p.Owner]; busy || len(r.ready) >= podBatch {
			continue
		}
		if other, is := missing[p.Owner]; is && p.Ready && !r.begun.Has(p.Owner) { // an earlier run may have evicted one
			waits = fmt.Sprintf("the pod %s is not ready, and %s belongs to the same workload", other, p)
			continue
		}
		held, err := r.api.Evict(ctx, p.Pod)
		if err != nil {
			return "", err
		}
		if held != "" {
			waits = fmt.Sprintf("the pod %s cannot be evicted: %s", p, held)
			continue
		}
		r.ready[p.Owner], r.begun = ready[p.Owner], r.begun.With(p.Owner)
		r.evicted++
		r.env.Say("%s: evicted the pod %s", p.Node, p)
	}
	if len(r.ready) > 0 {
		waits = cmp.Or(waits, "the replacement of an evicted pod is not ready (kubectl get pods -A)")
	}
	return waits, nil
}

// ForgetOldRootCA deletes the pods' copies of the Kubernetes CA from restored data that is older than that CA, before any API server
// starts. Otherwise the restored pods would start with a CA that no longer signs. They wait until the controller manager has created the
// ConfigMaps again.
func ForgetOldRootCA(ctx context.Context, e remote.Env, survivor model.HostID) error {
	if e.Shared == nil || e.Shared.CA.Generation() == 0 {
		return nil
	}
	store, err := e.EtcdOn(ctx, survivor)
	if err != nil {
		return err
	}
	prefix, err := store.StoragePrefix(ctx)
	if err != nil {
		return err
	}
	signer := bytes.TrimSpace(e.Shared.CA.Issuing())
	n, err := store.DeleteWhere(ctx, prefix+"configmaps/", func(key string, value []byte) bool {
		return strings.HasSuffix(key, "/"+kubeapi.RootCA) && !bytes.Contains(value, signer)
	})
	if n > 0 {
		e.Say("%s: %s is created again in %d namespaces, because the data may be older than the cluster's CA", survivor, kubeapi.RootCA, n)
	}
	return err
}
