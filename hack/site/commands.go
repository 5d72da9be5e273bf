package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// literal keeps help text from being read as Markdown or HTML.
var literal = strings.NewReplacer("<", "&lt;", "|", `\|`, "*", `\*`, "_", `\_`, `\`, `\\`).Replace

// addCommands adds a page for every command, and returns their navigation.
func (s site) addCommands(root *cobra.Command) item {
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	all := s.addCommand(root)
	all.Text = "Commands and flags"
	return all
}

func (s site) addCommand(cmd *cobra.Command) item {
	entry := item{Text: cmd.Name(), Link: "/cli/" + strings.ReplaceAll(cmd.CommandPath(), " ", "-") + ".md", Collapsed: true}
	if cmd.IsAdditionalHelpTopicCommand() {
		entry.Text = "help " + cmd.Name()
		s[entry.Link] = fmt.Sprintf("# quorate %s\n\n```\n%s\n```\n", entry.Text, cmd.Long)
		return entry
	}
	long := literal(cmd.Long)
	if strings.Contains(cmd.Long, "\n ") || strings.Contains(cmd.Long, "\n\t") { // its layout matters
		long = "```\n" + cmd.Long + "\n```"
	}
	page := fmt.Sprintf("# %s\n\n%s.\n\n```\n%s\n```\n\n%s\n", cmd.CommandPath(), literal(cmd.Short), cmd.UseLine(), long)
	if cmd.Example != "" {
		page += "\n## Examples\n```sh" + strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n") + "\n```\n"
	}
	if rows := flagRows(cmd.LocalFlags()) + flagRows(cmd.InheritedFlags()); rows != "" {
		page += "\n## Flags\n| Flag | Description |\n|---|---|\n" + rows
	}
	if cmd.HasAvailableSubCommands() {
		page += "\n## Commands\n| Command | Description |\n|---|---|\n"
	}
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			child := s.addCommand(sub)
			entry.Items = append(entry.Items, child)
			page += fmt.Sprintf("| [%s](%s) | %s |\n", child.Text, child.Link, literal(sub.Short))
		}
	}
	s[entry.Link] = page
	return entry
}

// flagRows returns a table row for each flag, with the same type and default as in the help.
func flagRows(flags *pflag.FlagSet) (rows string) {
	flags.VisitAll(func(f *pflag.Flag) {
		var one pflag.FlagSet
		one.AddFlag(f)
		if name, usage, shown := strings.Cut(strings.TrimSpace(one.FlagUsages()), "  "); shown {
			rows += fmt.Sprintf("| `%s` | %s |\n", name, literal(strings.Join(strings.Fields(usage), " ")))
		}
	})
	return rows
}
