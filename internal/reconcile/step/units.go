package step

import (
	"context"
	"slices"
	"strings"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
)

const enableClone = `systemctl daemon-reload; [ "$(systemctl is-enabled "$1")" != disabled ] || systemctl enable -q "$1"`

// editUnits changes only the binary of an existing component, and the lists of hosts in its files. On a new host, it clones the
// component. It then starts, restarts or reloads it.
func editUnits(ctx context.Context, e Env, r Request) error {
	have := e.Have.Hosts[e.ID()]
	for _, v := range r.Set {
		joins := have.Components[v].Disk.Is("")
		if joins {
			if err := makeAlike(ctx, e, r, v); err != nil {
				return err
			}
		} else if e.Goal.Host(e.ID()).Joins && !have.Runs(v) { // cloning may have been interrupted just after the unit was written
			if _, err := sh(ctx, e, "enable "+v.String(), enableClone, e.Goal.Layout.Service(v)); err != nil {
				return err
			}
		}
		err := replaceBinary(ctx, e, r, v)
		switch runs := have.Runs(v); {
		case err != nil:
		case joins:
			err = restartUnit(ctx, e, v)
		case v == model.Nginx && runs:
			err = leadDoor(ctx, e, r)
		case v == model.APIServer:
			if err = editLists(ctx, e, r, v); err == nil {
				err = gated(ctx, e, component.RestartGated(e.Goal.Layout))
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
func editMember(ctx context.Context, e Env, r Request, is model.ComponentState) error {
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

func restartUnit(ctx context.Context, e Env, v model.Component) error {
	_, err := sh(ctx, e, "restart "+v.String(), `systemctl reset-failed -q "$1" 2>/dev/null || true; systemctl restart --no-block "$1"`,
		e.Goal.Layout.Service(v))
	return err
}

// gated runs a script that keeps new connections away from the host's API server while others respond in its place.
func gated(ctx context.Context, e Env, script string) error {
	said, err := host.Output(ctx, e.Host, host.Script{What: "restart the API server", Text: script, Unit: "restart-apiserver"})
	if err == nil && said != "" {
		e.Say("%s: %s", e.ID(), said)
	}
	return err
}

// foundUnit is an adopted unit, as read from a host.
type foundUnit struct {
	edit.Unit
	of      service.Written
	program string
	as      map[string]host.File // mode and owner of its files, by path
}

// readUnit reads the unit of a component.
func readUnit(ctx context.Context, h host.Runner, unit string, v model.Component) (foundUnit, error) {
	of, err := backup.ReadUnits(ctx, h, unit)
	if err != nil {
		return foundUnit{}, err
	}
	return unitOf(of, unit, v)
}

// unitOf parses the unit of a component from a host's files.
func unitOf(of backup.Host, unit string, v model.Component) (f foundUnit, err error) {
	f = foundUnit{program: v.String(), of: of.Unit(unit), as: map[string]host.File{}}
	if f.Unit, err = f.of.Unit(f.program); err != nil {
		return f, host.Errorf(of.Name, "%w", err)
	}
	for _, file := range f.Files() {
		f.as[file.Path] = of.Files[file.Path].At(file.Path)
	}
	return f, nil
}

// files returns the unit's files with their contents in to, and with their existing mode and owner. Unchanged files are omitted unless
// all is set.
func (f foundUnit) files(to edit.Unit, all bool) (out []host.File) {
	for i, file := range to.Files() {
		if all || file.Text != f.Files()[i].Text {
			as := f.as[file.Path]
			as.Content = []byte(file.Text)
			out = append(out, as)
		}
	}
	return out
}

// sharedEnvironment reports whether the unit of a component other than etcd reads an environment file on the host.
func sharedEnvironment(ctx context.Context, e Env, file string) (bool, error) {
	var units []string
	for v := range model.NumComponents {
		if v != model.Etcd {
			units = append(units, e.Goal.Layout.Service(v))
		}
	}
	files, err := sh(ctx, e, "list the units' environment files", `systemctl show -p EnvironmentFiles --value "$@"`, units...)
	return slices.Contains(strings.Fields(files), file), err
}
