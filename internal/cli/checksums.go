package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

func artifactsChecksums() *cobra.Command {
	var a wanted
	cmd := &cobra.Command{
		Use: "checksums", Example: "  quorate artifacts checksums -f prod.yaml",
		Short: "Print the SHA-256 of everything a cluster downloads, to paste into its file",
		Long: `Fetch the checksums of everything that the cluster downloads from the upstream projects,
over HTTPS. Once they are in the cluster file, every download must match them, so a
mirror is enough and the upstream sites do not need to be reachable.`,
		Args: cobra.NoArgs,
	}
	a.versionFlags(cmd)
	return withForm(cmd, func(f form, _ []string) error {
		file, v, err := a.read(cmd)
		if err != nil {
			return err
		}
		all, err := a.selection(cmd, file).Checksums(cmd.Context(), v)
		if err != nil {
			return err
		}
		doc := checksumsDoc{Checksums: []checksumDoc{}}
		var text strings.Builder
		text.WriteString("# under spec.artifacts\n    checksums:\n")
		for _, of := range slices.Sorted(maps.Keys(all)) {
			fmt.Fprintf(&text, "      %s: %s\n", of, all[of])
			doc.Checksums = append(doc.Checksums, checksumDoc{of, all[of]})
		}
		return f.print(cmd, text.String(), "checksums", doc)
	})
}
