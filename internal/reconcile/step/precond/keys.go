package precond

import (
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
)

var ErrOldCAs = errors.New("it does not have the cluster's latest CA certificates yet")

// CanJoin blocks a plan with a new node whose certificates cannot be issued.
func CanJoin(o Host, c model.Cluster) error {
	h := c.Hosts[o.ID]
	newNode := o.Want.Roles.Node() && h.Components[model.Kubelet].Disk.Is("")
	newControlPlane := o.Want.Roles.Has(model.ControlPlane) && h.Components[model.APIServer].Disk.Is("")
	if missing := c.MissingKeys; newNode && missing.CA || newControlPlane && missing.Why.Exists() {
		return plan.OperatorError{Err: model.Problem{What: "it needs new certificates to join, but " + missing.Why.What,
			Fix: missing.Why.Fix}}
	}
	return nil
}

// CanIssue defers the certificates of a node while the CA key is missing; the rest of the plan proceeds.
func CanIssue(o Host, c model.Cluster) error {
	if why := c.ExpiredCA.Why; why != "" && o.Want.Roles.Has(model.ControlPlane) {
		return Operator("its certificates cannot be issued: " + why)
	}
	if err := CanJoin(o, c); err != nil || !c.MissingKeys.CA || !o.Want.Roles.Node() && !o.Want.Roles.Has(model.ControlPlane) {
		return err
	}
	return plan.CauseError{Host: o.ID, What: "its certificates cannot be issued: " + c.MissingKeys.Why.What, Fix: c.MissingKeys.Why.Fix}
}

// An etcd member that has loaded an expired CA certificate accepts no new connection, not even from a member that has restarted with the
// extended one. A rolling restart would wait forever, so all of them stop first, and the ordinary rules start them again.

// EtcdClients are the components that read etcd's CA only at startup.
var EtcdClients = model.EtcdCA.Readers()

// LockedOut reports whether etcd cannot be queried, and a host's member or API server still runs with its expired CA certificate.
func LockedOut(c model.Cluster, h *model.Host) bool {
	if !c.ExpiredCA.StillLoaded || !h.Up() || h.Roles == 0 || h.Etcd.Member.Known() {
		return false
	}
	behind := h.Keyring.Generations[model.EtcdCA] < c.Generations[model.EtcdCA] && c.LacksCAs(h)
	return slices.ContainsFunc(EtcdClients, func(v model.Component) bool {
		return h.Runs(v) && (behind || h.Components[v].HasOlderKeys())
	})
}

// NoneLockedOut is a precondition of starting or restarting any component.
func NoneLockedOut(c model.Cluster) error {
	if !c.ExpiredCA.StillLoaded {
		return nil
	}
	for _, id := range c.Critical() {
		if LockedOut(c, c.At(id)) {
			return fmt.Errorf("%s still runs with the expired certificate of etcd's CA", id)
		}
	}
	return nil
}

// LostKeys names the shared files that a host once had and has lost, or returns "".
func LostKeys(keys model.Known[model.Keys]) string {
	if !keys.Known() {
		return ""
	}
	return keys.Why()
}
