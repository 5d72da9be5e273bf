package main

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// literal keeps help text from being read as Markdown or HTML.
var literal = strings.NewReplacer("<", "&lt;", "|", `\|`, "*", `\*`, "_", `\_`, `\`, `\\`).Replace

// topicHeading matches the first line of a paragraph in a help topic, if indented prose follows it.
var topicHeading = regexp.MustCompile(`\n\n(\S.*)\n(  \S)`)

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
		s[entry.Link] = fmt.Sprintf("# quorate %s\n\n%s", entry.Text, topic(cmd.Long))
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

// topic converts a help topic to Markdown, so that its prose wraps on a narrow screen. Commands are indented by four spaces, and the text
// below a heading by two.
func topic(text string) string {
	text = topicHeading.ReplaceAllString(text, "\n\n## $1\n$2")
	var page strings.Builder
	inCode := false
	for line := range strings.Lines(text + "\n\n") {
		isCommand := strings.HasPrefix(line, "    ")
		switch {
		case isCommand && !inCode:
			page.WriteString("```sh\n")
		case inCode && !isCommand:
			page.WriteString("```\n")
		}
		if inCode = isCommand; !isCommand {
			line = literal(line)
		}
		page.WriteString(strings.TrimLeft(line, " "))
	}
	return page.String()
}

// flagRows returns a table row for each flag, with the same type and default as in the help.
func flagRows(flags *pflag.FlagSet) (rows string) {
	flags.VisitAll(func(f *pflag.Flag) {
		var one pflag.FlagSet
		one.AddFlag(f)
		if name, usage, shown := strings.Cut(strings.TrimSpace(one.FlagUsages()), "  "); shown {
			name = strings.TrimSuffix(name, "[=true|false]")
			rows += fmt.Sprintf("| `%s` | %s |\n", name, literal(strings.Join(strings.Fields(usage), " ")))
		}
	})
	return rows
}
