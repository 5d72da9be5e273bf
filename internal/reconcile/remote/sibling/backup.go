package sibling

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// An adopted unit is usually cloned from another host. In a restore onto new hosts it is cloned from the backup, and its binaries
// are quorate's own.

// beingRestored reports whether the step's host is one of the new hosts of an unfinished restore.
func beingRestored(e remote.Env) bool {
	return slices.ContainsFunc(e.Have.Critical(), func(id model.HostID) bool {
		return e.Have.Hosts[id].Etcd.Recovery.Chosen.NewHosts.Has(e.ID())
	})
}

// FirstMember reports whether the step's host is a new one on which a restore starts etcd. There is no other member to clone.
func FirstMember(e remote.Env) bool {
	return slices.Contains(e.Recovery.NewHosts, string(e.ID())) && e.Have.Hosts[e.ID()].Components[model.Etcd].Disk.Is("")
}

// fromBackup reports whether the step's host gets a component from the backup. Once an etcd member runs, the others are cloned
// from that.
func fromBackup(e remote.Env, v model.Component) bool {
	_, saved := e.Goal.SavedHost(v)
	_, member := precond.Anyone(e.Have, func(h model.Host) bool { return h.Runs(model.Etcd) })
	return saved && beingRestored(e) && (v != model.Etcd || !member || FirstMember(e))
}

// savedOriginal returns a unit in the backup, as the original to clone for the new host.
func savedOriginal(e remote.Env, v model.Component) (original, error) {
	from, _ := e.Goal.SavedHost(v)
	u, err := remote.ParseUnit(from, e.Goal.Layout.Service(v), v)
	if err != nil {
		return original{}, err
	}
	tree := from.Select(append(neededPaths(e, v, u.Unit), from.Needs[v.String()]...))
	pair := pairWith(e, goal.Pair(from, e.Goal.Host(e.ID()).Node).From)
	if v == model.Nginx {
		at := e.Goal.Layout.Nginx
		if f, saved := tree.Files[at.Config]; saved && !isPackaged(u.Binary()) {
			f.Text = clone.WithStreamModule(f.Text, component.LoadStream(e.Goal.Host(e.ID()).Inputs))
			tree.Files[at.Config] = f
		}
	}
	return original{Pair: pair, Unit: u, Files: tree.Files, Dirs: remote.Directories(tree)}, nil
}

// isPackaged reports whether a binary is in a directory of the distribution's packages.
func isPackaged(binary string) bool {
	return slices.Contains([]string{"/usr/sbin", "/usr/bin", "/sbin", "/bin"}, path.Dir(binary))
}

// installSaved installs binaries where a saved unit expects them, and returns their paths. It also creates the unit's directories,
// because staging etcd's data would make their parents accessible only to root.
func installSaved(ctx context.Context, e remote.Env, v model.Component) ([]string, error) {
	plugins := lists.Map(e.Goal.CNIPlugins(), func(name string) string { return path.Join(e.Goal.Layout.CNI.Others[0], name) })
	if v == model.Containerd && e.Goal.Layout.OnDocker() { // the new host has its own
		return installAt(ctx, e, plugins)
	}
	from, err := savedOriginal(e, v)
	if err != nil {
		return nil, err
	}
	if err := remote.CreateUsersAndDirs(ctx, e, from.Dirs, nil); err != nil {
		return nil, err
	}
	binary := from.Unit.Binary()
	if v == model.Nginx { // a link, so that it is upgraded together with its modules
		_, err := remote.Sh(ctx, e, "link "+binary,
			`[ -e "$1" ] || { own=$(PATH=$PATH:/usr/sbin; command -v nginx); mkdir -p "${1%/*}"; ln -sfn "$own" "$1"; }`, binary)
		return []string{binary}, err
	}
	paths := lists.Map(goal.UnitBinaries[v], func(name string) string { return path.Join(path.Dir(binary), name) })
	if v == model.Containerd {
		paths = append(paths, plugins...)
	}
	return installAt(ctx, e, paths)
}

// installAt installs quorate's binaries at the given paths, and returns those.
func installAt(ctx context.Context, e remote.Env, paths []string) ([]string, error) {
	binaries := lists.Map(paths, func(p string) artifact.File { return e.Goal.Host(e.ID()).Built.Binary(path.Base(p)) })
	if _, err := remote.Place(ctx, e, binaries); err != nil {
		return nil, err
	}
	var args []string
	for i, f := range binaries {
		args = append(args, fmt.Sprintf("%s 755 %s", f.SHA256, paths[i]))
	}
	absent, err := remote.Sh(ctx, e, "install binaries", e.Goal.Layout.Script(binariesScript+"\nplace \"$@\""), args...)
	if err == nil && absent != "" {
		err = host.Errorf(e.Host.Name(), "could not install %s", strings.Join(strings.Fields(absent), ", "))
	}
	return paths, err
}
