package step

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// A new host usually gets its configuration files from another host, and kubeadm's configuration from the API. In a restore onto
// new hosts, the backup takes the place of both.

// carried returns the configuration files that a host needs before it joins.
func (o on) carried(ctx context.Context, e Env, h *goal.Host) ([]host.File, error) {
	r := e.Goal.Recovery
	if r == nil || !slices.Contains(r.NewHosts, string(o.ID)) {
		return handsOf(e).carry(o, ctx, e, h)
	}
	config := r.Kubeadm
	if config == nil { // a resumed restore does not read the snapshot again
		config, _ = restoredKubeadm(ctx, e) // SavedFor reports its absence, if it matters
	}
	saved, err := e.Goal.SavedFor(h, config)
	if err != nil {
		return nil, err
	}
	absent, err := Absent(ctx, e.Host, slices.Sorted(maps.Keys(saved.Files)))
	if err != nil {
		return nil, err
	}
	files := lists.Map(absent, func(p string) host.File { return ownedByName(saved.Files[p]).At(p) })
	for p, d := range saved.Dirs {
		saved.Dirs[p] = ownedByName(d)
	}
	return append(files, saved.Manifests...), furnish(ctx, e, directories(saved.Tree), files)
}

// ownedByName gives a file to root if its owner had no name.
func ownedByName(f backup.File) backup.File {
	f.Owner = strings.ReplaceAll(f.Owner, "UNKNOWN", "root")
	return f
}

// Absent returns the paths that do not exist on a host.
func Absent(ctx context.Context, h host.Runner, paths []string) ([]string, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	out, err := host.Output(ctx, h, host.Script{What: "look for files", Text: `for p; do [ -e "$p" ] || echo "$p"; done`, Args: paths})
	lines := strings.Split(out, "\n")
	return lists.Where(paths, func(p string) bool { return slices.Contains(lines, p) }), err
}

// kubeadmCopy is where the survivor keeps kubeadm's configuration until the restore ends. recover.sh removes it.
func kubeadmCopy(e Env) string { return e.Goal.Layout.Own.Restore + ".kubeadm" }

// storeKubeadm writes that copy, so that apply can finish the restore without the snapshot.
func storeKubeadm(ctx context.Context, e Env) error {
	if e.Goal.Recovery == nil || e.Goal.Recovery.Kubeadm == nil {
		return nil
	}
	return write(ctx, e, []host.File{{Path: kubeadmCopy(e), Content: e.Goal.Recovery.Kubeadm, Mode: 0o600, Secret: true}})
}

// restoredKubeadm reads that copy.
func restoredKubeadm(ctx context.Context, e Env) ([]byte, error) {
	for _, id := range e.Have.Critical() {
		if !e.Have.Hosts[id].Etcd.Recovery.Chosen.NewHosts.IsEmpty() {
			return e.On(id).ReadFile(ctx, kubeadmCopy(e))
		}
	}
	return nil, errors.New("no restore onto new hosts is in progress")
}

// firstMember reports whether the step's host is a new one on which a restore starts etcd. No other member is there to be cloned.
func (o on) firstMember(e Env) bool {
	return slices.Contains(e.Recovery.NewHosts, string(o.ID)) && e.Have.Hosts[o.ID].Components[model.Etcd].Disk.Is("")
}

// savedEtcd returns the adopted etcd unit in the backup.
func savedEtcd(e Env) (backup.Host, foundUnit, error) {
	from, found := e.Goal.SavedHost(model.Etcd)
	if !found {
		return from, foundUnit{}, fmt.Errorf("%w: etcd's unit is installed from the backup: run the same restore command again", ErrHeld)
	}
	u, err := unitOf(from, e.Goal.Layout.Service(model.Etcd), model.Etcd)
	return from, u, err
}

// savedOriginal is the etcd unit in the backup, as the original of the first member's.
func (s Run) savedOriginal(e Env) (original, error) {
	from, u, err := savedEtcd(e)
	if err != nil {
		return original{}, err
	}
	pair := goal.Pair(from, e.Goal.Host(s.ID).Node)
	pair.InNames = true
	tree := from.Select(s.needs(e, model.Etcd, u.Unit))
	return original{pair: pair, unit: u, files: tree.Files, dirs: directories(tree)}, nil
}

// installEtcd puts quorate's etcd binaries where the saved unit expects them, because a backup has no binaries.
func installEtcd(ctx context.Context, e Env) error {
	_, u, err := savedEtcd(e)
	if err != nil {
		return err
	}
	binaries := etcdBinaries(e)
	if _, err := place(ctx, e, binaries); err != nil {
		return err
	}
	var args []string
	for _, f := range binaries {
		args = append(args, fmt.Sprintf("%s 755 %s", f.SHA256, path.Join(path.Dir(u.Binary()), f.Name)))
	}
	absent, err := sh(ctx, e, "", e.Goal.Layout.Script(programsScript+"\nplace \"$@\""), args...)
	if err == nil && absent != "" {
		err = host.Errorf(e.Host.Name(), "could not install %s", strings.Join(strings.Fields(absent), ", "))
	}
	return err
}

// handOverData gives the restored data to the user that etcd's unit runs as.
func handOverData(ctx context.Context, e Env, u edit.Unit) error {
	users := u.Setting("Service", "User")
	if len(users) == 0 {
		return nil
	}
	_, err := sh(ctx, e, "", `chown -R -- "$1:" "$2"`, users[len(users)-1], e.Goal.Layout.Etcd.Data)
	return err
}
