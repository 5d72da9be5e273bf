package remote

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// Write writes files to the host, and reports where the old ones were backed up.
func Write(ctx context.Context, e Env, files []host.File) error {
	kept, err := e.Host.WriteFiles(ctx, files)
	if err != nil {
		return err
	}
	for i, k := range kept {
		if k != "" && i < len(files) {
			e.Keep(files[i].Path, k)
		}
	}
	return nil
}

// RefreshCopies updates the installed services' copies of root's files, after those were written.
func RefreshCopies(ctx context.Context, e Env, h *goal.Host) error {
	var installed []*service.Service
	have := e.Have.Hosts[model.HostID(e.Host.Name())]
	for v, s := range h.Services {
		if !have.Components[v].Disk.Is("") {
			installed = append(installed, s)
		}
	}
	return service.RefreshCopies(ctx, e.Host, installed)
}

// AbsentScript prints the paths among its arguments that do not exist.
//
//go:embed absent.sh
var AbsentScript string

// Absent returns the paths that do not exist on a host.
func Absent(ctx context.Context, h host.Runner, paths []string) ([]string, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	out, err := host.Output(ctx, h, host.Script{What: "look for files", Text: AbsentScript, Args: paths})
	lines := strings.Split(out, "\n")
	return lists.Where(paths, func(p string) bool { return slices.Contains(lines, p) }), err
}

// The limits on what is copied from another host: configuration, not data.
const (
	MaxConfigFiles = 64
	MaxConfigBytes = 1 << 20
)

// Gather reads files from a host, along with the configuration files that they reference.
func Gather(ctx context.Context, from host.Runner, paths []string) (found map[string]clone.File, dirs map[string]host.File, err error) {
	tree, err := backup.Gather(ctx, from, paths, backup.Limit{Files: MaxConfigFiles, Bytes: MaxConfigBytes})
	if err != nil {
		return nil, nil, err
	}
	if len(tree.TooLarge) > 0 {
		return nil, nil, host.Errorf(from.Name(), "%s and the files referenced with it exceed %d files or %d bytes, which is too much to copy "+
			"as configuration", tree.TooLarge[0], MaxConfigFiles, MaxConfigBytes)
	}
	return tree.Files, Directories(tree), nil
}

// Directories returns the directories of a tree in the form that CreateUsersAndDirs takes.
func Directories(tree backup.Tree) map[string]host.File {
	out := map[string]host.File{}
	for p, d := range tree.Dirs {
		out[p] = d.At(p)
	}
	return out
}

//go:embed account.sh
var accountScript string

//go:embed mkdir.sh
var mkdirScript string

// CreateUsersAndDirs creates the users and directories that files from another host need.
func CreateUsersAndDirs(ctx context.Context, e Env, dirs map[string]host.File, files []host.File) error {
	var args []string
	owners := map[string]bool{}
	for _, f := range files {
		owners[f.Owner] = true
	}
	for _, p := range slices.Sorted(maps.Keys(dirs)) {
		f := dirs[p]
		owners[f.Owner] = true
		args = append(args, fmt.Sprintf("%o", f.Mode), f.Owner, p)
	}
	for _, owner := range slices.Sorted(maps.Keys(owners)) {
		user, group, _ := strings.Cut(owner, ":")
		if _, err := Sh(ctx, e, "create the user "+user, accountScript, user, group); err != nil {
			return err
		}
	}
	_, err := Sh(ctx, e, "create directories", mkdirScript, args...)
	return err
}
