package step

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// example returns the host from which to clone an adopted unit for this new host. It has the same role, and is preferably adopted rather
// than itself a clone.
func example(e Env, v model.Component) (model.HostID, host.Host, error) {
	var found, alike []model.HostID
	for _, name := range e.Goal.File.Templates(string(e.ID())) {
		if e.Goal.File.Runs(name, v) {
			found = append(found, model.HostID(name))
		}
	}
	for _, id := range e.Goal.IDs() {
		if h := e.Goal.Hosts[id]; h.Services[v] != nil && h.Node.ControlPlane == e.Goal.Hosts[e.ID()].Node.ControlPlane {
			alike = append(alike, id)
		}
	}
	candidates := append(found, alike...)
	if v == model.Etcd { // any member will do, and the last adopted one may be leaving
		candidates = append(candidates, e.Have.Critical()...)
	}
	for _, id := range candidates {
		h, arch := e.Have.Hosts[id], e.Goal.Host(e.ID()).Arch
		if id != e.ID() && h.Up() && h.Runs(v) && cmp.Or(e.Goal.Host(id).Arch, arch) == arch && e.On(id) != nil {
			return id, e.On(id), nil
		}
	}
	if beingRestored(e) {
		return "", nil, fmt.Errorf("%w: the unit of %s is installed from the backup: run the same restore command again", ErrHeld, v)
	}
	return "", nil, fmt.Errorf("%s is cloned from another host that runs it, and none responds: bring one back, then apply again", v)
}

func pairFrom(e Env, from model.HostID) clone.Pair {
	return pairWith(e, cloneHost(e, from))
}

func cloneHost(e Env, id model.HostID) clone.Host {
	n := e.Goal.Host(id).Node
	if peers := e.Listed[id].PeerURLs; n.Address == "" && len(peers) > 0 { // it was removed from the file
		n.Address = etcd.HostOf(peers[0])
	}
	return clone.Host{Name: string(id), Address: n.Address, Second: n.SecondAddress}
}

func pairWith(e Env, from clone.Host) clone.Pair {
	var members []string
	for id, m := range e.Listed {
		if id != e.ID() {
			members = append(members, m.Name)
		}
	}
	return clone.Pair{Members: members, From: from, To: cloneHost(e, e.ID()), Serves: e.Goal.Hosts[e.ID()].Node.ControlPlane,
		InNames: e.Goal.Layout.Origins.EtcdBesidePods()} // installers name a member's certificates after its host
}

// original is a component that is to be cloned.
type original struct {
	host  host.Host // nil if it comes from a backup
	pair  clone.Pair
	unit  foundUnit
	files map[string]clone.File
	dirs  map[string]host.File
}

func originalOf(ctx context.Context, e Env, v model.Component) (o original, err error) {
	if fromBackup(e, v) {
		return savedOriginal(e, v)
	}
	var id model.HostID
	if id, o.host, err = example(e, v); err != nil {
		return o, err
	}
	o.pair = pairFrom(e, id)
	if o.unit, err = readUnit(ctx, o.host, e.Goal.Layout.Service(v), v); err != nil {
		return o, err
	}
	o.files, o.dirs, err = gather(ctx, o.host, needs(e, v, o.unit.Unit))
	return o, err
}

// makeAlike clones a component from another host: its unit and all files that it references, with newly issued certificates. The unit is
// written last, because that marks the component as installed.
func makeAlike(ctx context.Context, e Env, r Request, v model.Component) error {
	if e.Goal.Layout.Origins.EtcdBesidePods() { // the host's other binaries are quorate's own, so no step has copied these
		if _, err := copyBinaries(ctx, e, v); err != nil {
			return err
		}
	}
	if e.Shared == nil {
		return errNoKeys
	}
	from, err := originalOf(ctx, e, v)
	if err != nil {
		return err
	}
	pair, unit, u, found := from.pair, e.Goal.Layout.Service(v), from.unit, from.files
	at := lists.Map(slices.Sorted(maps.Keys(found)), pair.Path)
	have, _, err := gather(ctx, e.Host, slices.Concat(at, lists.Map(u.of.Env, func(f edit.File) string { return f.Path })))
	if err != nil {
		return err
	}
	has := map[string][]byte{}
	for p, f := range have {
		has[p] = f.Text
	}
	if err := assignPodCIDR(ctx, e, pair, found, has); err != nil {
		return err
	}
	files, err := pair.Files(v, found, has, *e.Shared, time.Now())
	if err != nil {
		return host.Errorf(pair.From.Name, "%w", err)
	}
	files = slices.DeleteFunc(files, func(f host.File) bool { // these belong to the distribution
		return strings.HasPrefix(f.Path, "/usr/") && has[f.Path] != nil
	})
	if err := leadAlike(e, r, v, files); err != nil {
		return host.Errorf(pair.From.Name, "%w", err)
	}
	units, err := unitAlike(ctx, e, r, v, pair, u, has)
	if err != nil {
		return err
	}
	if err := furnish(ctx, e, from.dirs, slices.Concat(files, units)); err != nil {
		return err
	}
	if err := writeLinked(ctx, e, files); err != nil {
		return err
	}
	if v == model.Kubelet && from.host != nil {
		err = copySandboxImage(ctx, e, from.host)
	} else if v == model.Etcd && firstMember(e) {
		err = handOverData(ctx, e, u.Unit)
	}
	if err != nil {
		return err
	}
	if err := write(ctx, e, units); err != nil {
		return err
	}
	_, err = sh(ctx, e, "load "+unit, `systemctl daemon-reload; [ "$2" != enabled ] || systemctl enable -q "$1"`, unit, u.of.Enabled)
	return err
}

// leadAlike sets the desired API servers in the cloned nginx configuration.
func leadAlike(e Env, r Request, v model.Component, files []host.File) error {
	at := e.Goal.Layout.Nginx.Config
	i := slices.IndexFunc(files, func(f host.File) bool { return f.Path == at })
	if v != model.Nginx || i < 0 {
		return nil
	}
	text, err := led(e, r, string(files[i].Content))
	if err != nil {
		return fmt.Errorf("%s: %w", at, err)
	}
	files[i].Content = []byte(text)
	return nil
}

// needs returns the paths that a component needs on its host, besides its binary.
func needs(e Env, v model.Component, u edit.Unit) []string {
	at, out := e.Goal.Layout, backup.PathsIn(u)
	if at.Origins.EtcdBesidePods() { // the client certificate is issued with the host's others
		for _, f := range u.Files() {
			out = append(out, backup.NamedIn([]byte(f.Text))...) // such as those for etcdctl
		}
		return append(out, at.PKI.EtcdCA.Key)
	}
	switch v {
	case model.Etcd, model.APIServer: // the host uses these to query them
		out = append(out, at.PKI.EtcdClient.Cert, at.PKI.EtcdClient.Key, at.PKI.APIClient.Cert, at.PKI.APIClient.Key)
	case model.Containerd:
		out = append(out, at.Containerd.Config, backup.WithFiles+at.Containerd.Registries, backup.WithFiles+at.CNI.Conf, at.Own.Crictl)
	case model.Nginx:
		if prefix := u.Flags().One("p"); prefix != "" {
			out = append(out, backup.WithDirs+strings.TrimRight(prefix, "/"))
		}
	}
	return out
}

// unitAlike returns the files of the cloned unit itself. It reuses an environment file that another unit has already brought, but
// replaces one that an earlier etcd left behind.
func unitAlike(ctx context.Context, e Env, r Request, v model.Component, pair clone.Pair, u foundUnit,
	has map[string][]byte) ([]host.File, error) {
	of := u.of
	of.Env = slices.Clone(of.Env)
	for i, f := range of.Env {
		text, reuse := has[f.Path]
		if reuse && v == model.Etcd && strings.Contains(strings.ToLower(f.Path+f.Text), "etcd") {
			var err error
			if reuse, err = sharedEnvironment(ctx, e, f.Path); err != nil {
				return nil, err
			}
		}
		if reuse {
			of.Env[i].Text = string(text)
		}
	}
	to, err := of.Unit(u.program)
	if err == nil {
		to, err = pair.Unit(v, to)
	}
	if err == nil && v == model.Etcd { // a saved unit may still have it from an earlier recovery
		to, err = to.Set("force-new-cluster")
	}
	if err == nil {
		to, err = withLists(ctx, e, r, v, to)
	}
	files := u.files(to, true)
	for i := range files {
		files[i].Content = pair.Paths(files[i].Content)
	}
	return files, err
}

// gather reads files from a host, along with the configuration files that they reference.
func gather(ctx context.Context, from host.Runner, paths []string) (found map[string]clone.File, folders map[string]host.File, err error) {
	tree, err := backup.Gather(ctx, from, paths, backup.Limit{Files: carryFiles, Bytes: carryBytes})
	if err != nil {
		return nil, nil, err
	}
	if len(tree.TooLarge) > 0 {
		return nil, nil, host.Errorf(from.Name(), "%s and the files referenced with it exceed %d files or %d bytes, which is too much to copy "+
			"as configuration", tree.TooLarge[0], carryFiles, carryBytes)
	}
	return tree.Files, directories(tree), nil
}

// directories returns the directories of a tree in the form that furnish takes.
func directories(tree backup.Tree) map[string]host.File {
	out := map[string]host.File{}
	for p, d := range tree.Dirs {
		out[p] = d.At(p)
	}
	return out
}

// accountScript creates a user and a group. One that is given by its ID needs no account.
const accountScript = `group=-N
case $2 in *[!0-9]*) getent group "$2" >/dev/null || groupadd -r "$2"; group=-g$2 ;; esac
case $1 in *[!0-9]*) getent passwd "$1" >/dev/null || useradd -r -M "$group" -s "$(command -v nologin || echo /bin/false)" "$1" ;; esac`

// furnish creates the users and directories that files from another host need.
func furnish(ctx context.Context, e Env, folders map[string]host.File, files []host.File) error {
	var args []string
	owners := map[string]bool{}
	for _, f := range files {
		owners[f.Owner] = true
	}
	for _, p := range slices.Sorted(maps.Keys(folders)) {
		f := folders[p]
		owners[f.Owner] = true
		args = append(args, fmt.Sprintf("%o", f.Mode), f.Owner, p)
	}
	for _, owner := range slices.Sorted(maps.Keys(owners)) {
		user, group, _ := strings.Cut(owner, ":")
		if _, err := sh(ctx, e, "create the user "+user, accountScript, user, group); err != nil {
			return err
		}
	}
	_, err := sh(ctx, e, "create directories", `while [ $# -gt 0 ]; do
	[ -d "$3" ] || { mkdir -p "$3"; chmod "$1" "$3"; chown "$2" "$3"; }
	shift 3
done`, args...)
	return err
}
