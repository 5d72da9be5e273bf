package change

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"maps"
	"path"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// switchBinaries switches the symlinks of the step's components to the desired versions. Running processes are not affected.
func switchBinaries(ctx context.Context, e remote.Env, r Request) error {
	h, have := e.Goal.Host(e.ID()), e.Have.At(e.ID())
	for _, v := range r.Set {
		if err := ReplaceBinary(ctx, e, r, v); err != nil {
			return err
		}
	}
	var args []string
	links := e.Goal.Links(h)
	for _, at := range slices.Sorted(maps.Keys(links)) {
		if v, moves := h.MovedBy(path.Base(at)); moves && slices.Contains(r.Set, v) && have.Components[v].Disk.Is(service.OtherBinary) {
			args = append(args, at, links[at], "")
		}
	}
	if len(args) == 0 {
		return nil
	}
	_, err := remote.Sh(ctx, e, "link binaries", remote.LinkScript, args...)
	return err
}

//go:embed replace.sh
var replaceScript string

// ReplaceBinary installs the desired version of an adopted component and its tools, at the path that its unit uses. The running process is
// not affected.
func ReplaceBinary(ctx context.Context, e remote.Env, r Request, v model.Component) error {
	desired := r.Want.Components[v].Version
	staged := slices.ContainsFunc(e.Goal.Host(e.ID()).Spares, func(f artifact.File) bool { return f.Name == v.String() })
	if !staged || desired == "" || desired == e.Have.Hosts[e.ID()].Components[v].Version {
		return nil
	}
	unit, err := remote.ReadUnit(ctx, e.Host, e.Goal.Layout.Service(v), v)
	if err != nil {
		return err
	}
	if path.Base(unit.Binary()) != v.String() {
		return fmt.Errorf("%w: %s starts %s; change it to start %s directly, then apply again",
			remote.ErrBlocked, e.Goal.Layout.Service(v), unit.Binary(), v)
	}
	flags := edit.ReadArguments(unit.Words()) // etcd ignores the environment variables of flags that it has lost
	if v == model.Kubelet {
		err = refuseDockershim(e.Have.At(e.ID()).Components[v].Version, desired, flags)
	}
	if err := cmp.Or(err, refuseLostFlags(v, desired, e.Goal.Layout.Service(v), flags)); err != nil {
		return err
	}
	edited, err := service.MigrateFlags(unit.Unit, v.String(), desired)
	if err != nil {
		return err
	}
	if files := unit.Edited(edited, false); len(files) > 0 {
		if err := remote.Write(ctx, e, files); err != nil {
			return err
		}
	}
	args := []string{path.Dir(unit.Binary())}
	if v == model.APIServer || v == model.Kubelet {
		args = append(args, e.Goal.VersionLink("kubeadm"), "kubeadm", e.Goal.VersionLink("kubectl"), "kubectl")
	} else if v == model.Etcd {
		args = append(args, e.Goal.VersionLink("etcdctl"), "etcdctl", e.Goal.VersionLink("etcdutl"), "etcdutl")
	}
	kept, err := remote.Sh(ctx, e, "replace the binary of "+v.String(), e.Goal.Layout.Script(replaceScript),
		append(args, e.Goal.VersionLink(v.String()), v.String())...)
	for from, to := range service.Pairs(kept, " ") {
		e.Keep(from, to)
	}
	return err
}
