package sibling

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/transfer"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// companions lists the additional binaries that operators or a component use along with its own.
var companions = map[model.Component]string{
	model.Etcd: "etcdctl etcdutl", model.APIServer: "kubectl", model.Containerd: "containerd-shim-runc-v2 runc ctr crictl nerdctl",
	model.Kubelet: "crictl",
}

//go:embed binaries.sh
var binariesScript string

// Binary describes a binary on a host.
type Binary struct {
	Path, sum string
	size      int64
	mode      uint32
	from      host.Host
}

// CopyBinaries copies the binaries of adopted units from the hosts that run them, and returns their paths. Units from a
// backup get quorate's own.
func CopyBinaries(ctx context.Context, e remote.Env, components ...model.Component) ([]string, error) {
	all := map[string]Binary{}
	var paths []string
	for _, v := range components {
		if fromBackup(e, v) {
			own, err := installSaved(ctx, e, v)
			if err != nil {
				return nil, err
			}
			paths = append(paths, own...)
			continue
		}
		_, other, err := source(e, v)
		if err != nil {
			return nil, err
		}
		if err := checkClonable(ctx, e, other, v); err != nil {
			return nil, err
		}
		found, err := BinariesOf(ctx, e, other, v)
		if err != nil {
			return nil, err
		}
		for _, p := range found {
			all[p.Path] = p
		}
	}
	return slices.Sorted(slices.Values(slices.AppendSeq(paths, maps.Keys(all)))), copyTo(ctx, e, all)
}

// copyTo copies binaries from other hosts, each to the path that is its key.
func copyTo(ctx context.Context, e remote.Env, all map[string]Binary) error {
	var args []string
	for at, p := range all {
		args = append(args, fmt.Sprintf("%s %o %s", p.sum, p.mode, at))
	}
	output, err := remote.Sh(ctx, e, "install binaries", e.Goal.Layout.Script(binariesScript+"\nplace \"$@\""), args...)
	if err != nil {
		return err
	}
	e = e.WithDepot()
	var lacks []transfer.File
	for _, at := range strings.Split(output, "\n") {
		if p, is := all[at]; is {
			lacks = append(lacks, transfer.File{Blob: host.Blob{SHA256: p.sum, Size: p.size, Mode: p.mode}, At: at})
			e.Depot.Has(e.Peer(p.from), p.sum, p.Path)
		}
	}
	return e.Depot.Deliver(ctx, e.Peer(e.Host), lacks, transfer.Notes{Say: e.Say, Progress: e.Progress})
}

// checkClonable refuses a unit whose clone would not work.
func checkClonable(ctx context.Context, e remote.Env, h host.Host, v model.Component) error {
	if v != model.Kubelet && v != model.Etcd {
		return nil
	}
	u, err := remote.ReadUnit(ctx, h, e.Goal.Layout.Service(v), v)
	if err != nil {
		return err
	}

	by := u.Flags().One("container-runtime-endpoint")
	if v == model.Kubelet && by != "" && path.Base(by) != "dockershim.sock" && !e.Goal.Layout.Containerd.Is(by) {
		return host.Errorf(h.Name(), "its kubelet uses the container runtime at %s, and only containerd can be copied to another host: "+
			"set the new host up manually, then run adopt again", by)
	}
	if why := PreventsJoining(u.Flags()); v == model.Etcd && why != "" {
		return host.Errorf(h.Name(), "%s has %s; change that manually, then apply again", e.Goal.Layout.Service(v), why)
	}
	return nil
}

// BinariesOf lists a component's binaries on a host that runs it.
func BinariesOf(ctx context.Context, e remote.Env, h host.Host, v model.Component) ([]Binary, error) {
	if v == model.Containerd && e.Goal.Layout.OnDocker() { // the new host has its own
		return listBinaries(ctx, e, h, "plugins", nil)
	}
	u, err := remote.ReadUnit(ctx, h, e.Goal.Layout.Service(v), v)
	if err != nil {
		return nil, err
	}
	command := `list "$@"`
	if v == model.Containerd {
		if !release.NoDockershim.In(e.Goal.Artifacts.Versions.Kubernetes) { // a containerd of that time may use an older shim
			command += " containerd-shim containerd-shim-runc-v1"
		}
		command += "\nplugins"
	}
	return listBinaries(ctx, e, h, command, append([]string{u.Binary()}, strings.Fields(companions[v])...))
}

// listBinaries runs a command of binariesScript on a host.
func listBinaries(ctx context.Context, e remote.Env, h host.Host, command string, args []string) (out []Binary, err error) {
	output, err := host.Output(ctx, h, host.Script{What: "list binaries", Text: e.Goal.Layout.Script(binariesScript + "\n" + command),
		Args: args})
	if err != nil {
		return nil, err
	}
	for l := range strings.Lines(output) {
		w := strings.Fields(l)
		if len(w) != 4 {
			return nil, host.Errorf(h.Name(), "list binaries: cannot parse %q", strings.TrimSpace(l))
		}
		mode, err := strconv.ParseUint(w[1], 8, 12)
		size, errSize := strconv.ParseInt(w[2], 10, 64)
		if err != nil || errSize != nil {
			return nil, host.Errorf(h.Name(), "list binaries: cannot parse %q", strings.TrimSpace(l))
		}
		out = append(out, Binary{Path: w[3], sum: w[0], size: size, mode: uint32(mode), from: h})
	}
	return out, nil
}

// PreventsJoining describes an etcd flag that prevents adding members, or returns "".
func PreventsJoining(f edit.Flags) string {
	switch forced := f.One("force-new-cluster"); {
	case forced != "" && forced != "false": // usually left over from a recovery
		return "--force-new-cluster, which makes etcd remove all other members the next time it starts"
	case f.LacksConfigFile():
		return "--config-file, which makes etcd ignore all flags, without the literal, absolute path that quorate needs to edit that file"
	}
	return ""
}

// CopyPlugins copies nothing from a host of another architecture.
func CopyPlugins(ctx context.Context, e remote.Env, from host.Host) error {
	machine, err := remote.Sh(ctx, e, "read the architecture", "uname -m")
	if err != nil {
		return err
	}
	found, err := listBinaries(ctx, e, from, `[ "$(uname -m)" != "$1" ] || { shift; chained "$@"; }`,
		append([]string{machine}, lists.Without(clone.StandardPlugins, e.Goal.CNIPlugins())...))
	if err != nil || len(found) == 0 {
		return err
	}
	plugins := map[string]Binary{}
	for _, p := range found {
		plugins[path.Join(e.Goal.Layout.CNI.Bin, path.Base(p.Path))] = p
	}
	return copyTo(ctx, e, plugins)
}
