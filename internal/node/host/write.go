package host

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
	"unicode"

	"quorate.dev/quorate/internal/util/lists"
)

//go:embed write.sh
var writeScript string

// Safe defines the shell functions `check_links PATH` and `remove_special FILE`, the safety checks of scripts that write files on a host.
// It needs a function named die.
//
//go:embed safe.sh
var Safe string

//go:embed prune.sh
var pruneScript string

// The newest backup of a replaced file is retained forever. Older ones are limited by age and count.
const keptDays, keptCopies = 90, 20

// WriteFiles replaces files in one round trip. It sends write.sh, the calls of its functions, and then the files' contents.
func (h *sshHost) WriteFiles(ctx context.Context, files []File) ([]string, error) {
	if len(files) == 0 {
		return nil, nil
	}
	what := "write " + files[0].Path
	if n := len(files); n > 1 {
		what += fmt.Sprintf(" and %d more", n-1)
	}
	if err := checkFiles(files); err != nil {
		return nil, Errorf(h.cfg.Name, "%s: %w", what, err)
	}
	select {
	case h.writes <- struct{}{}:
		defer func() { <-h.writes }()
	case <-ctx.Done():
		return nil, Errorf(h.cfg.Name, "%s: %w", what, ctx.Err())
	}
	contents := lists.Map(files, func(f File) io.Reader { return bytes.NewReader(f.Content) })
	reply, err := h.script(ctx, what, writeCalls(files, h.cfg.test.root), io.MultiReader(contents...), nil)
	if exit, is := errors.AsType[*ExitError](err); is {
		return nil, fmt.Errorf("%w%s", exit, hint(exit.Stderr))
	}
	if err != nil {
		return nil, err
	}
	part, _ := reply.Part("kept")
	kept := strings.Split(strings.TrimSuffix(string(part), "\n"), "\n")
	if len(kept) != len(files) {
		return nil, Errorf(h.cfg.Name, "%s: the host reported %d files, not %d", what, len(kept), len(files))
	}
	return kept, nil
}

// hint returns advice if stderr shows a cause that its last line may not.
func hint(stderr string) string {
	if strings.Contains(stderr, "No space left on device") {
		return " (the disk is full and nothing was changed: check df -h, free up space, then run it again)"
	}
	return ""
}

// writeCalls returns the complete script that writes the files.
func writeCalls(files []File, root string) string {
	var b strings.Builder
	b.WriteString(Safe + writeScript)
	paths := lists.Map(files, func(f File) string { return f.Path })
	all := quoteAll(paths)
	fmt.Fprintf(&b, "all() { \"$@\" %s; }\ntrap finish EXIT\nlock %s\nall read_existing\n", all, quote(root+ownPaths.Run))
	var sent strings.Builder
	for _, f := range files {
		parents := "022"
		if f.Secret {
			parents = "077"
		}
		sum := sha256.Sum256(f.Content)
		fmt.Fprintf(&b, "stage %04o %s %s %d %x %s\n", f.Perm(), quote(f.owner()), parents, len(f.Content), sum, quote(f.Path))
		fmt.Fprintf(&sent, " %x %s", sum, quote(f.Path))
	}
	fmt.Fprintf(&b, "verify_staged%s\nframe kept\n", sent.String())
	for _, f := range files {
		if f.NoBackup {
			b.WriteString("echo\n")
		} else {
			fmt.Fprintf(&b, "back_up %s %s\n", quote(root+ownPaths.Kept), quote(f.Path))
		}
	}
	b.WriteString("all flush\n")
	for _, f := range files {
		fmt.Fprintf(&b, "place %04o %s %s\n", f.Perm(), quote(f.owner()), quote(f.Path))
	}
	fmt.Fprintf(&b, "all sync_dirs\n%sprune_kept %s %d %d >&2 || true\nframe_end\n", pruneScript, quote(root+ownPaths.Kept),
		keptDays, keptCopies)
	return b.String()
}

// Perm returns the file's permission bits, with the default applied.
func (f File) Perm() uint32 { return cmp.Or(f.Mode, 0o644) }

func (f File) owner() string { return cmp.Or(f.Owner, "root:root") }

var ownerForm = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*:[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

func checkFiles(files []File) error {
	seen := map[string]bool{}
	for _, f := range files {
		switch {
		case checkPath(f.Path) != nil:
			return checkPath(f.Path)
		case seen[f.Path]:
			return fmt.Errorf("%s is given twice", f.Path)
		case f.Mode&^0o7777 != 0:
			return fmt.Errorf("%s: mode %o has more than permission bits", f.Path, f.Mode)
		case !ownerForm.MatchString(f.owner()):
			return fmt.Errorf("%s: owner %q is not user:group", f.Path, f.Owner)
		}
		seen[f.Path] = true
	}
	return nil
}

// checkPath requires a clean absolute path without control characters, which is unambiguous and fits on one line.
func checkPath(p string) error {
	if !path.IsAbs(p) || path.Clean(p) != p || p == "/" || strings.ContainsFunc(p, unicode.IsControl) {
		return fmt.Errorf("%q is not a clean absolute path", p)
	}
	return nil
}

// Sum returns the SHA-256 of content in hexadecimal, as sha256sum prints it.
func Sum(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}
