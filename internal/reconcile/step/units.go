package step

import (
	"context"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
)

const enableClone = `systemctl daemon-reload; [ "$(systemctl is-enabled "$1")" != disabled ] || systemctl enable -q "$1"`

// editUnits changes only the binary of an existing component, and the lists of hosts in its files. On a new host, it clones the
// component. It then starts, restarts or reloads it.
func editUnits(ctx context.Context, e remote.Env, r change.Request) error {
	have := e.Have.Hosts[e.ID()]
	for _, v := range r.Set {
		joins := have.Components[v].Disk.Is("")
		if joins {
			if err := makeAlike(ctx, e, r, v); err != nil {
				return err
			}
		} else if e.Goal.Host(e.ID()).Joins && !have.Runs(v) { // cloning may have been interrupted just after the unit was written
			if _, err := remote.Sh(ctx, e, "enable "+v.String(), enableClone, e.Goal.Layout.Service(v)); err != nil {
				return err
			}
		}
		err := change.ReplaceBinary(ctx, e, r, v)
		switch runs := have.Runs(v); {
		case err != nil:
		case joins:
			err = restartUnit(ctx, e, v)
		case v == model.Nginx && runs:
			err = leadDoor(ctx, e, r)
		case v == model.APIServer:
			if err = editLists(ctx, e, r, v); err == nil {
				err = remote.RunGated(ctx, e, component.RestartGated(e.Goal.Layout))
			}
		case v == model.Etcd && runs:
			err = editMember(ctx, e, r, have.Components[v])
		case v == model.Etcd && !have.Etcd.Data.Is(true), // with its old list, it might bootstrap a new cluster
			v == model.ControllerManager && e.Goal.Host(e.ID()).Inputs.CARotated:
			if err = editLists(ctx, e, r, v); err == nil {
				err = restartUnit(ctx, e, v)
			}
		case v == model.Kubelet && !e.Joined:
			if err = rejoin(ctx, e); err == nil {
				err = restartUnit(ctx, e, v)
			}
		default:
			err = restartUnit(ctx, e, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// editMember restarts a running member for a new binary or CA, but not for a new --initial-cluster, which it reads only without data.
func editMember(ctx context.Context, e remote.Env, r change.Request, is model.ComponentState) error {
	if !model.Same(is.Disk, r.Want.Components[model.Etcd].Disk) {
		if err := editLists(ctx, e, r, model.Etcd); err != nil {
			return err
		}
	}
	if is.Running.Is(service.OtherBinary) || is.Running == model.OlderKeys() {
		return restartUnit(ctx, e, model.Etcd)
	}
	return nil
}

func restartUnit(ctx context.Context, e remote.Env, v model.Component) error {
	_, err := remote.Sh(ctx, e, "restart "+v.String(), `systemctl reset-failed -q "$1" 2>/dev/null || true; systemctl restart --no-block "$1"`,
		e.Goal.Layout.Service(v))
	return err
}

// sharedEnvironment reports whether the unit of a component other than etcd reads an environment file on the host.
func sharedEnvironment(ctx context.Context, e remote.Env, file string) (bool, error) {
	var units []string
	for v := range model.NumComponents {
		if v != model.Etcd {
			units = append(units, e.Goal.Layout.Service(v))
		}
	}
	files, err := remote.Sh(ctx, e, "list the units' environment files", `systemctl show -p EnvironmentFiles --value "$@"`, units...)
	return slices.Contains(strings.Fields(files), file), err
}
