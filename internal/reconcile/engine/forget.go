package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// NotForgottenError explains why a host cannot be forgotten.
type NotForgottenError struct {
	Host model.HostID
	Why  string
}

func (n NotForgottenError) Error() string {
	return fmt.Sprintf("cannot forget %s: %s", n.Host, n.Why)
}

// Forgettable finds a host among those removed from the file. It returns an error if the host needs some
// action other than being forgotten.
func Forgettable(ob *observe.Observation, id model.HostID) (kubeapi.Departed, error) {
	no := func(format string, args ...any) (kubeapi.Departed, error) {
		return kubeapi.Departed{}, NotForgottenError{id, fmt.Sprintf(format, args...)}
	}
	if _, named := ob.Goal.File.Host(string(id)); named {
		return no("it is still in the file; remove it from the file and apply first")
	}
	if ob.API.Err != nil {
		return no("the list of removed hosts could not be read: %v", ob.API.Err)
	}
	h, left := ob.Have.Hosts[id], kubeapi.Departed{}
	var others []string
	for _, d := range ob.API.Departed {
		if d.Name == string(id) {
			left = d
		} else {
			others = append(others, d.Name)
		}
	}
	obstacle, seen := h.Obstacle.Get()
	switch {
	case h.Etcd.Member.Not(model.NoMember):
		return no("it is still an etcd member; run apply first to remove it")
	case !h.Etcd.Member.Known():
		return no("it is not known whether it is an etcd member: %s", h.Etcd.Member.Why())
	case h.Node.Registered.Is(true):
		return no("it is still a node; run apply first to delete the Node object")
	case left.Name == "" && len(others) == 0:
		return no("the cluster is not tracking any removed hosts")
	case left.Name == "":
		return no("the cluster is not tracking it; tracked hosts: %s", strings.Join(others, ", "))
	case ob.API.InAppliedFile(id):
		return no("it is still in the last applied file; run apply first")
	case h.Up() && !(seen && obstacle != ""): // a host with an obstacle is never cleaned up, so it can be forgotten
		return no("it is reachable; run apply to clean it up and forget it")
	}
	return left, nil
}

// Forget deletes a host from the list of removed hosts. The caller must hold the lock and have called
// Forgettable.
func (e *Engine) Forget(ctx context.Context, ob *observe.Observation, id model.HostID) error {
	c, err := e.env(ob, id).API(ctx)
	if err != nil {
		return err
	}
	if err := c.DropDeparted(ctx, string(id)); err != nil {
		return err
	}
	list, err := c.Departed(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(list, func(d kubeapi.Departed) bool { return d.Name == string(id) }) {
		return errors.New("it reappeared on the list of removed hosts after it was deleted; check whether another quorate is running")
	}
	return nil
}
