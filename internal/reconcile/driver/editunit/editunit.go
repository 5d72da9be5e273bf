package editunit

import (
	"context"
	_ "embed"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
)

const enableClone = `systemctl daemon-reload; [ "$(systemctl is-enabled "$1")" != disabled ] || systemctl enable -q "$1"`

// Apply changes only the binary of an existing component, its lists of servers, and the flags for a rotation. On a new host, it clones the
// component. It then starts, restarts or reloads it.
func Apply(ctx context.Context, e remote.Env, r change.Request) error {
	have := e.Have.Hosts[e.ID()]
	for _, v := range r.Set {
		joins := have.Components[v].Disk.Is("")
		if joins {
			if err := cloneComponent(ctx, e, r, v); err != nil {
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
			err = restart(ctx, e, v)
		case v == model.Nginx && runs:
			err = updateNginx(ctx, e, r)
		case v == model.APIServer:
			if err = editFlags(ctx, e, r, v); err == nil {
				err = remote.RunGated(ctx, e, component.RestartGated(e.Goal.Layout))
			}
		case v == model.Etcd && runs:
			err = editMember(ctx, e, r, have.Components[v])
		case v == model.Etcd && !have.Etcd.Data.Is(true):
			err = joinMember(ctx, e, r)
		case v == model.ControllerManager && e.Goal.Host(e.ID()).Inputs.CARotated:
			if err = editFlags(ctx, e, r, v); err == nil {
				err = restart(ctx, e, v)
			}
		case v == model.Kubelet && !e.Joined:
			if err = rejoin(ctx, e); err == nil {
				err = restart(ctx, e, v)
			}
		default:
			err = restart(ctx, e, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// joinMember starts a member that has no data. With its old list, it might bootstrap a new cluster.
func joinMember(ctx context.Context, e remote.Env, r change.Request) error {
	if err := editFlags(ctx, e, r, model.Etcd); err != nil {
		return err
	}
	if err := moveStaleLog(ctx, e); err != nil {
		return err
	}
	if len(e.Past) > 0 { // a recovery may have begun here, and finished on another host
		if err := remote.RemoveEtcdGuard(ctx, e); err != nil {
			return err
		}
	}
	return restart(ctx, e, model.Etcd)
}

//go:embed stalelog.sh
var staleLogScript string

// moveStaleLog moves a separate write-ahead log to the backups if its data directory is gone. With it, etcd would not join, but start as
// the member that was removed.
func moveStaleLog(ctx context.Context, e remote.Env) error {
	at := e.Goal.Layout
	if strings.HasPrefix(at.Etcd.Log, at.Etcd.Member()+"/") {
		return nil
	}

	args := []string{at.Service(model.Etcd), at.Etcd.Member(), at.Etcd.Log, at.Own.Kept}
	kept, err := remote.Sh(ctx, e, "move etcd's old log aside", staleLogScript, args...)
	if kept != "" && err == nil {
		e.Keep("etcd's write-ahead log", kept)
	}
	return err
}

// editMember restarts a running member for a new binary or CA, but not for a new --initial-cluster, which it reads only without data.
func editMember(ctx context.Context, e remote.Env, r change.Request, is model.ComponentState) error {
	if !model.Same(is.Disk, r.Want.Components[model.Etcd].Disk) {
		if err := editFlags(ctx, e, r, model.Etcd); err != nil {
			return err
		}
	}
	if is.Running.Is(service.OtherBinary) || is.HasOlderKeys() {
		return restart(ctx, e, model.Etcd)
	}
	return nil
}

func restart(ctx context.Context, e remote.Env, v model.Component) error {
	_, err := remote.Sh(ctx, e, "restart "+v.String(), `systemctl reset-failed -q "$1" 2>/dev/null || true; systemctl restart --no-block "$1"`,
		e.Goal.Layout.Service(v))
	return err
}

// rejoin issues a new client certificate for a kubelet that rotates its own, but has let it expire. It does nothing if the certificate is
// embedded in the kubeconfig.
func rejoin(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(e.ID())
	if err != nil {
		return err
	}
	_, current := component.KubeletClientFiles(e.Kubelet(), nil, nil)
	if rotates, err := remote.Sh(ctx, e, "check the kubelet's certificate", `[ ! -L "$1" ] || echo yes`, current); err != nil || rotates == "" {
		return err
	}
	files, err := remote.FirstKubeletCertificate(ctx, e, h)
	if err != nil {
		return err
	}
	return remote.Write(ctx, e, files)
}
