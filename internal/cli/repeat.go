package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/node/host"
)

// repeated marks the flags without which a command cannot be run again.
const repeated = "repeated"

// repeatedFlags returns those that were given, each after a space.
func repeatedFlags(cmd *cobra.Command) (text string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if _, is := f.Annotations[repeated]; !is {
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
