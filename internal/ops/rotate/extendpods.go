package rotate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/util/wait"
)

// oldTrust deals with the pods that may have read the Kubernetes CA's certificate before it was extended. Most clients read it only once,
// and cannot connect to the API after its old expiry date.
type oldTrust struct {
	engine  *engine.Engine
	restart bool
}

const (
	mostPods = 50
	// publishTime is how long to wait for the controller manager to put the new certificate into every namespace.
	publishTime = time.Minute
)

// planNotes tells what will happen to the pods. extends means that the plan extends the Kubernetes CA.
func (o oldTrust) planNotes(ctx context.Context, ob *observe.Observation, extends bool, now time.Time) (notes []string, evicts bool) {
	_, extended := ob.Shared.CA.ExpiryBeforeExtension()
	switch {
	case extends && !o.restart:
		end, _ := pki.CAExpiry(ob.Shared.CA.Cert) // the keys have been parsed before
		return []string{"no workload pod is restarted. Those that read the CA only at startup, such as kube-proxy and CoreDNS, " +
			podsUntil(end, now) + "; they are listed at the end, and --restart-pods evicts them"}, false
	case !o.restart || !extends && !extended:
		return nil, false
	}
	which := "all pods that have a controller and mount the Kubernetes CA, except those of Jobs"
	if api := o.engine.AnyAPI(ctx, ob); api != nil {
		if pods, err := api.CAReaders(ctx, ob.Shared.CA); err == nil {
			pods = slices.DeleteFunc(pods, func(p kubeapi.CAReader) bool { return p.Owner == "" || p.Node == "" || !extends && !p.Old })
			if len(pods) == 0 {
				return nil, false
			}
			which = certs.PodNames(pods, mostPods)
		}
	}
	return []string{"at the end, these pods are evicted, one of each workload at a time: " + which}, true
}

// podsUntil says how long pods can use a CA certificate that expires at a given time.
func podsUntil(end, now time.Time) string {
	if now.After(end) {
		return "cannot connect to the API until they restart"
	}
	return "must restart before " + date(end)
}

// finish runs after the plan. It evicts the pods if that was requested, and reports those that remain.
func (o oldTrust) finish(ctx context.Context) error {
	ob := o.engine.LastObserved()
	if ob.Shared == nil {
		return nil
	}
	end, extended := ob.Shared.CA.ExpiryBeforeExtension()
	if !extended {
		return nil
	}
	env := o.engine.Env(ob)
	pods, err := published(ctx, env)
	if err == nil && o.restart {
		if err = certs.RestartOldPods(ctx, env); err == nil {
			pods, err = published(ctx, env)
		}
	}
	if err != nil {
		return fmt.Errorf("the %s is extended, but pods may still have its old certificate; run the command again: %w", model.KubernetesCA, err)
	}
	if !release.BoundPodTokens.In(ob.Goal.File.Spec.Kubernetes.Version) {
		env.Say("pods that get the CA from a token Secret are neither listed nor evicted; those that read it only at startup %s",
			podsUntil(end, time.Now()))
	}
	if old := certs.OldPods(pods, ob.Have); len(old) > 0 {
		env.Say("these pods are older than the extension; those that read the CA only at startup %s: %s", podsUntil(end, time.Now()),
			certs.PodNames(old, mostPods))
	}
	return nil
}

// published returns the pods that mount the CA, once their namespaces have the current certificate: a pod that restarts before then
// would read the old one again.
func published(ctx context.Context, env remote.Env) ([]kubeapi.CAReader, error) {
	api, err := env.API(ctx)
	if err != nil {
		return nil, err
	}
	for begun := time.Now(); ; {
		pods, err := api.CAReaders(ctx, env.Shared.CA)
		i := slices.IndexFunc(pods, func(p kubeapi.CAReader) bool { return p.Early })
		switch {
		case err != nil || i < 0:
			return pods, err
		case time.Since(begun) > publishTime:
			return nil, fmt.Errorf("the controller manager has not published the new one in the namespace %s", pods[i].Namespace)
		case !wait.Sleep(ctx, 2*time.Second):
			return nil, ctx.Err()
		}
	}
}
