package cli

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagError handles an unknown or invalid flag.
func flagError(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); cmd.HasSubCommands() && len(args) > 0 {
		return subcommands(cmd, args) // the flag belongs to an unknown subcommand
	}
	for flag, instead := range otherFlags {
		if strings.HasSuffix(err.Error(), flag) {
			err = fmt.Errorf("%w: %s", err, instead)
		}
	}
	return usageError{plainFlagError(err)}
}

// plainFlagError replaces an error from one of Go's parsers with one that says what kind of value the flag expects.
func plainFlagError(err error) error {
	bad, is := errors.AsType[*pflag.InvalidValueError](err)
	if !is {
		return err
	}
	if errors.Is(err, errNotPositive) {
		return fmt.Errorf("--%s %s: %w", bad.GetFlag().Name, bad.GetValue(), errNotPositive)
	}

	want := map[string]string{"int": "a whole number", "duration": "a duration such as 30s, 10m or 2h", "bool": "true or false"}
	if w, known := want[bad.GetFlag().Value.Type()]; known {
		return fmt.Errorf("--%s %q is not %s", bad.GetFlag().Name, bad.GetValue(), w)
	}
	return err
}

// subcommands runs a command that only groups others. Without arguments it shows the help, and an unknown subcommand is a usage error.
func subcommands(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmd.Help()
	}
	err := fmt.Errorf("unknown command %q for %q", args[0], cmd.CommandPath())
	if answer := instead(cmd.CommandPath(), args); answer != "" {
		return usageError{fmt.Errorf("%w: %s", err, answer)}
	}
	near := below(cmd, args[0])
	if len(near) == 0 {
		cmd.SuggestionsMinimumDistance = 2
		near = cmd.SuggestionsFor(args[0])
	}
	if len(near) > 0 {
		return usageError{fmt.Errorf("%w; did you mean %s?", err, strings.Join(near, " or "))}
	}
	return usageError{fmt.Errorf("%w; see `%s --help`", err, cmd.CommandPath())}
}

// below returns the paths of the commands with a given name in the groups below cmd.
func below(cmd *cobra.Command, name string) (out []string) {
	for _, c := range cmd.Commands() {
		for _, sub := range c.Commands() {
			if sub.Name() == name {
				out = append(out, sub.CommandPath())
			}
		}
	}
	return out
}

// misplaced improves the error for unexpected arguments, such as a cluster file without -f, or addresses separated by spaces.
func misplaced(cmd *cobra.Command, err error) error {
	args := cmd.Flags().Args()
	if answer := instead(cmd.CommandPath(), args); answer != "" {
		return fmt.Errorf("%w: %s", err, answer)
	}
	if len(args) == 0 && strings.HasPrefix(err.Error(), "accepts ") {
		return fmt.Errorf("missing argument: %s", cmd.UseLine())
	}
	if len(args) == 0 || cmd.HasSubCommands() {
		return err
	}
	_, notIP := netip.ParseAddr(strings.Trim(args[0], ","))
	switch file := cmd.Flags().Lookup("file"); {
	case file != nil && slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(args[0])):
		return fmt.Errorf("%s takes the cluster file with -f: %s -f %s", cmd.CommandPath(), cmd.CommandPath(), args[0])
	case cmd.Name() == "init" && (notIP == nil || strings.Contains(args[0], ".")):
		return errors.New("separate multiple addresses with commas and no spaces: --control-plane 10.0.0.11,10.0.0.12")
	}
	return err
}
