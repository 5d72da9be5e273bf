package cli

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// eventFlags adds --verbose to a command that changes hosts, and appends a note on its JSON output to the help for --output.
func eventFlags(cmd *cobra.Command, note string) {
	cmd.Flags().Lookup("output").Usage += " " + note
	cmd.Flags().Bool("verbose", false, "list each replaced file and its backup (the journal always records them)")
}

// isSet reports whether a command has a boolean flag that is true.
func isSet(cmd *cobra.Command, flag string) bool {
	f := cmd.Flags().Lookup(flag)
	return f != nil && f.Value.String() == "true"
}

// keptLines returns a line for each host that tells where the files replaced by a run are backed up.
func keptLines(kept []remote.Kept) (out []string) {
	by := map[model.HostID][]remote.Kept{}
	for _, k := range kept {
		by[k.Host] = append(by[k.Host], k)
	}
	for _, h := range slices.Sorted(maps.Keys(by)) {
		if len(by[h]) == 1 {
			out = append(out, by[h][0].String())
			continue
		}
		out = append(out, fmt.Sprintf("%s: backed up %d replaced files under %s", h, len(by[h]), commonDir(by[h])))
	}
	return out
}

// commonDir returns the deepest directory that contains all backups.
func commonDir(kept []remote.Kept) string {
	dir := path.Dir(kept[0].At)
	for _, k := range kept[1:] {
		for dir != "/" && dir != "." && !strings.HasPrefix(k.At, dir+"/") {
			dir = path.Dir(dir)
		}
	}
	return dir
}
