package step

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/transfer"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// besides lists the additional binaries that operators or a component use along with its own.
var besides = map[model.Component]string{
	model.Etcd: "etcdctl etcdutl", model.APIServer: "kubectl", model.Containerd: "containerd-shim-runc-v2 runc ctr crictl nerdctl",
}

//go:embed clonebinaries.sh
var programsScript string

// programFile describes a binary on a host.
type programFile struct {
	path, sum string
	size      int64
	mode      uint32
	from      host.Host
}

// alike copies the binaries from another host with the same role, to the same paths.
func (s Binaries) alike(ctx context.Context, e Env, h *goal.Host) error {
	var components []model.Component
	for v, svc := range h.Services {
		if svc != nil {
			components = append(components, model.Component(v))
		}
	}
	paths, err := copyBinaries(ctx, e, components...)
	if err != nil {
		return err
	}
	return write(ctx, e, []host.File{{Path: e.Goal.Layout.Own.Brought, Content: []byte(strings.Join(paths, "\n") + "\n"), Mode: 0o644}})
}

// copyBinaries copies the binaries of adopted units from the hosts that run them, and returns their paths. Units from a
// backup get quorate's own.
func copyBinaries(ctx context.Context, e Env, components ...model.Component) ([]string, error) {
	all := map[string]programFile{}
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
		_, other, err := example(e, v)
		if err != nil {
			return nil, err
		}
		found, err := programsOf(ctx, e, other, v)
		if err != nil {
			return nil, err
		}
		for _, p := range found {
			all[p.path] = p
		}
	}
	return slices.Sorted(slices.Values(slices.AppendSeq(paths, maps.Keys(all)))), copyTo(ctx, e, all)
}

// copyTo copies binaries from other hosts, each to the path that is its key.
func copyTo(ctx context.Context, e Env, all map[string]programFile) error {
	var args []string
	for at, p := range all {
		args = append(args, fmt.Sprintf("%s %o %s", p.sum, p.mode, at))
	}
	said, err := sh(ctx, e, "install binaries", e.Goal.Layout.Script(programsScript+"\nplace \"$@\""), args...)
	if err != nil {
		return err
	}
	e = e.supplied()
	var lacks []transfer.File
	for _, at := range strings.Split(said, "\n") {
		if p, is := all[at]; is {
			lacks = append(lacks, transfer.File{Blob: host.Blob{SHA256: p.sum, Size: p.size, Mode: p.mode}, At: at})
			e.Depot.Has(e.peer(p.from), p.sum, p.path)
		}
	}
	return e.Depot.Deliver(ctx, e.peer(e.Host), lacks, transfer.Notes{Say: e.Say, Progress: e.Progress})
}

// programsOf lists a component's binaries on a host that runs it.
func programsOf(ctx context.Context, e Env, h host.Host, v model.Component) ([]programFile, error) {
	u, err := readUnit(ctx, h, e.Goal.Layout.Service(v), v)
	if err != nil {
		return nil, err
	}
	if by := u.Flags().One("container-runtime-endpoint"); v == model.Kubelet && by != "" && !e.Goal.Layout.Containerd.Is(by) {
		return nil, host.Errorf(h.Name(), "its kubelet uses the container runtime at %s, and only containerd can be copied to another host: "+
			"set the new host up manually, then run adopt again", by)
	}
	if why := unfit(u.Flags()); v == model.Etcd && why != "" {
		return nil, host.Errorf(h.Name(), "%s has %s; change that manually, then apply again", e.Goal.Layout.Service(v), why)
	}
	command := `list "$@"`
	if v == model.Containerd {
		command += "\nplugins"
	}
	return listBinaries(ctx, e, h, command, append([]string{u.Binary()}, strings.Fields(besides[v])...))
}

// listBinaries runs a command of programsScript on a host.
func listBinaries(ctx context.Context, e Env, h host.Host, command string, args []string) (out []programFile, err error) {
	said, err := host.Output(ctx, h, host.Script{What: "list binaries", Text: e.Goal.Layout.Script(programsScript + "\n" + command),
		Args: args})
	if err != nil {
		return nil, err
	}
	for l := range strings.Lines(said) {
		w := strings.Fields(l)
		if len(w) != 4 {
			return nil, host.Errorf(h.Name(), "list binaries: cannot parse %q", strings.TrimSpace(l))
		}
		mode, err := strconv.ParseUint(w[1], 8, 12)
		size, errSize := strconv.ParseInt(w[2], 10, 64)
		if err != nil || errSize != nil {
			return nil, host.Errorf(h.Name(), "list binaries: cannot parse %q", strings.TrimSpace(l))
		}
		out = append(out, programFile{path: w[3], sum: w[0], size: size, mode: uint32(mode), from: h})
	}
	return out, nil
}

// unfit describes an etcd flag that prevents adding members, or returns "".
func unfit(f edit.Flags) string {
	switch forced := f.One("force-new-cluster"); {
	case forced != "" && forced != "false": // usually left over from a recovery
		return "--force-new-cluster, which makes etcd remove all other members the next time it starts"
	case f.Has("config-file"):
		return "--config-file, which makes etcd ignore all flags, including those that a new member needs to join"
	}
	return ""
}
