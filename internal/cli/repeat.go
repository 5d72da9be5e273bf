package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/node/host"
)

// repeated is the annotation for flags that are needed to run a command again.
const repeated = "repeated"

// repeatedFlags formats the annotated flags that were given, each preceded by a space, except those that are named.
func repeatedFlags(cmd *cobra.Command, except ...string) (text string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if _, is := f.Annotations[repeated]; !is || slices.Contains(except, f.Name) {
			return
		}
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		if text += " --" + f.Name; f.NoOptDefVal == "" {
			text += " " + host.Quote(value)
		} else if value != f.NoOptDefVal {
			text += "=" + value
		}
	})
	return text
}
