package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/util/lists"
)

// API returns a client for an API server that responds.
func (e *Engine) API(ctx context.Context, ob *observe.Observation) (*kubeapi.Client, error) {
	id, err := serving(ob)
	if err != nil {
		return nil, err
	}
	return e.env(ob, id).API(ctx)
}

// AnyAPI is like API, but returns nil if no API server can be queried.
func (e *Engine) AnyAPI(ctx context.Context, ob *observe.Observation) *kubeapi.Client {
	if ob.ForQueries() == nil {
		return nil
	}
	c, _ := e.API(ctx, ob) // quorate status reports the cause
	return c
}

// APIOn returns a client for one host's API server.
func (e *Engine) APIOn(ctx context.Context, ob *observe.Observation, id model.HostID) (*kubeapi.Client, error) {
	return e.env(ob, id).API(ctx)
}

// ThroughEndpoint returns a client that connects to the endpoint from a host.
func (e *Engine) ThroughEndpoint(ob *observe.Observation, from model.HostID) (*kubeapi.Client, error) {
	return e.observer.APIAt(e.observer.Hosts[from], EndpointFrom(ob, from), ob.ForQueries())
}

// EtcdOn returns a client for one host's etcd member.
func (e *Engine) EtcdOn(ctx context.Context, ob *observe.Observation, id model.HostID) (*etcd.Client, error) {
	return e.env(ob, id).EtcdOn(ctx, id)
}

// apiFor returns remote.Env.API for a step on a host. latest returns the cluster's state at the time of the call.
func (e *Engine) apiFor(ob *observe.Observation, id model.HostID,
	latest func() model.Cluster) func(context.Context) (*kubeapi.Client, error) {
	return func(ctx context.Context) (*kubeapi.Client, error) {
		at, found := apiHost(ob, id, latest())
		if !found {
			return nil, errors.New(ob.Have.NoAPI())
		}
		return e.observer.API(ctx, e.observer.Hosts[at], ob.ForQueries())
	}
}

// apiHost prefers the step's own host, where changes made through it are visible at once. A host that is being removed may stop at any
// moment, so it comes later.
func apiHost(ob *observe.Observation, id model.HostID, latest model.Cluster) (model.HostID, bool) {
	rank := func(at model.HostID) int {
		if !latest.Hosts[at].Ready.Is(true) { // it has stopped since the step began, or is about to
			return 4
		}
		return 2*model.Ordinal(!ob.Have.Hosts[at].Roles.Has(model.ControlPlane)) + model.Ordinal(ob.Overdue(at))
	}

	ids := append([]model.HostID{id}, ob.Have.Serving()...)
	slices.SortStableFunc(ids, func(a, b model.HostID) int { return rank(a) - rank(b) })
	return lists.Find(ids, func(at model.HostID) bool {
		h := ob.Have.Hosts[at]
		return h.Up() && h.Ready.Is(true)
	})
}

// serving returns a control plane node in the file whose API server is ready.
func serving(ob *observe.Observation) (model.HostID, error) {
	for _, id := range ob.Have.IDs() {
		if h := ob.Have.Hosts[id]; ob.Goal.Hosts[id] != nil && h.Up() && h.Ready.Is(true) && h.Roles.Has(model.ControlPlane) {
			return id, nil
		}
	}
	return "", errors.New(ob.Have.NoAPI() + "; run `quorate status` to see why")
}

// JoinsByHand explains why kubeadm cannot currently join a control plane node to the cluster. It checks the
// configuration that kubeadm reads from the cluster, not the file.
func JoinsByHand(ob *observe.Observation) error {
	have, want := ob.Have.Published.KubeadmConfig, ob.Goal.Want.Published.KubeadmConfig
	is, known := have.Get()
	switch {
	case !known:
		return fmt.Errorf("could not read the kubeadm configuration from the cluster: %s", have.Why())
	case is == "":
		return errors.New("kubeadm cannot join a control plane node to a cluster without an endpoint, and kube-system/kubeadm-config has no " +
			"controlPlaneEndpoint; apply the file first")
	case model.Differs(have, want):
		return fmt.Errorf("the endpoint is %s in the file and still %s in the cluster (kube-system/kubeadm-config); apply the file first",
			strings.TrimPrefix(want.Or(""), "https://"), strings.TrimPrefix(is, "https://"))
	}
	return nil
}

// UploadCerts has kubeadm upload the cluster's shared keys, and returns the host on which it ran.
func (e *Engine) UploadCerts(ctx context.Context, ob *observe.Observation) (up certs.Uploaded, on model.HostID, err error) {
	if on, err = serving(ob); err == nil {
		up, err = certs.UploadCerts(ctx, e.env(ob, on))
	}
	return up, on, err
}
