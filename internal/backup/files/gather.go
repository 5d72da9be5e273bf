package files

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// File is a file or directory of a host.
type File struct {
	Mode  uint32
	Owner string // user:group
	Text  []byte
}

// At returns the file for writing to a host.
func (f File) At(path string) host.File {
	return host.File{Path: path, Content: f.Text, Mode: f.Mode, Owner: f.Owner, Secret: true}
}

// Tree holds files and directories by their absolute paths.
type Tree struct {
	Files, Dirs map[string]File
	// TooLarge are the paths that were left out, wholly or in part, because of a limit.
	TooLarge []string
}

// Limit bounds what Gather returns. In addition, a file has at most 1 MiB, and a directory at most 64 files.
type Limit struct{ Files, Bytes int }

const maxInDir = 64 // as in gatherScript

// A path with the prefix WithFiles stands for all files below a directory, and one with WithDirs for the directories in it.
// Without a prefix, a directory stands only for itself.
const WithFiles, WithDirs = "+", "="

//go:embed gather.sh
var gatherScript string

// Gather reads files from a host, and the configuration files that they name. It skips paths that do not exist.
func Gather(ctx context.Context, from host.Runner, paths []string, limit Limit) (Tree, error) {
	t := newTree()
	return t, t.gather(ctx, from, paths, limit)
}

func newTree() Tree { return Tree{Files: map[string]File{}, Dirs: map[string]File{}} }

func (t *Tree) gather(ctx context.Context, from host.Runner, paths []string, limit Limit) error {
	asked := map[string]bool{}
	for range 4 { // a flag names a kubeconfig, which names a certificate
		paths = slices.DeleteFunc(lists.Set(paths), func(p string) bool { return asked[p] || strings.Trim(p, WithFiles+WithDirs) == "" })
		if len(paths) == 0 {
			break
		}
		a, err := host.Query(ctx, from, host.Script{What: "read configuration", Text: gatherScript, Args: paths, Secret: true})
		if err != nil {
			return err
		}
		for _, p := range paths {
			asked[p] = true
			if dir, all := strings.CutPrefix(p, WithFiles); all && countBelow(a, dir) > maxInDir {
				t.TooLarge = append(t.TooLarge, dir)
			}
		}
		added, err := t.add(a, limit)
		if err != nil {
			return host.Errorf(from.Name(), "%w", err)
		}
		paths = nil
		for _, p := range added {
			asked[p] = true
			paths = append(append(paths, namedBy(p, t.Files[p].Text)...), path.Dir(p)) // its reader must be able to get there
		}
	}
	t.TooLarge = lists.Set(t.TooLarge)
	return nil
}

func countBelow(a host.Reply, dir string) int {
	return len(lists.Where(a.Names(), func(part string) bool { return strings.HasPrefix(part, "file "+dir+"/") }))
}

// add stores the files and directories of a script's output, and returns the paths of the files.
func (t *Tree) add(a host.Reply, limit Limit) (added []string, err error) {
	for _, part := range a.Names() {
		switch kind, p, _ := strings.Cut(part, " "); kind {
		case "big":
			t.TooLarge = append(t.TooLarge, p)
		case "folder":
			if t.Dirs[p], err = parseMode(p, a.Text(part)); err != nil {
				return nil, err
			}
		case "file":
			f, err := parseMode(p, a.Text("mode "+p))
			if err != nil {
				return nil, err
			}
			f.Text, _ = a.Part(part)
			if _, again := t.Files[p]; !again && (len(t.Files) >= limit.Files || t.size()+len(f.Text) > limit.Bytes) {
				t.TooLarge = append(t.TooLarge, p)
				continue
			}
			t.Files[p], added = f, append(added, p)
		}
	}
	return added, nil
}

func (t *Tree) size() (n int) {
	for _, f := range t.Files {
		n += len(f.Text)
	}
	return n
}

// parseMode parses the output of `stat -c '%a %u:%g %U:%G'`. A user or group is given by its ID if it has no plain name, as with a
// deleted account or Active Directory's "domain users".
func parseMode(path, output string) (File, error) {
	bits, rest, _ := strings.Cut(strings.TrimSpace(output), " ")
	ids, owner, _ := strings.Cut(rest, " ")
	mode, err := strconv.ParseUint(bits, 8, 12)
	if err != nil {
		return File{}, fmt.Errorf("read the mode of %s: %w", path, err)
	}
	return File{Mode: uint32(mode), Owner: portableOwner(owner, ids)}, nil
}
