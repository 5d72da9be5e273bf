package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/util/lists"
)

const helpWidth = 80

// helpText is like cobra's help, but fits a terminal and groups the flags.
func helpText(cmd *cobra.Command) string {
	sections := []string{reflow(cmp.Or(cmd.Long, cmd.Short))}
	add := func(title, body string) {
		if body != "" {
			sections = append(sections, title+":\n"+strings.TrimRight(body, "\n"))
		}
	}

	add("Usage", usageLines(cmd))
	add("Aliases", aliasLine(cmd))
	add("Examples", cmd.Example)

	otherCommands := "Commands"
	for _, g := range cmd.Groups() {
		add(g.ID, commandList(cmd, g.ID))
		otherCommands = "Other commands"
	}
	add(otherCommands, commandList(cmd, ""))

	if !cmd.IsAdditionalHelpTopicCommand() {
		for _, title := range []string{generalHeading, sshHeading, s3Heading} {
			add(title, flagList(cmd.LocalFlags(), func(f *pflag.Flag) bool { return headingOf(f) == title }))
		}
		add("Global flags", flagList(cmd.InheritedFlags(), func(*pflag.Flag) bool { return true }))
	}
	if cmd.HasAvailableSubCommands() {
		sections = append(sections, fmt.Sprintf("For more about a command, run: %s COMMAND --help", cmd.CommandPath()))
	}
	return strings.Join(sections, "\n\n") + "\n"
}

func usageLines(cmd *cobra.Command) string {
	var lines string
	if cmd.Runnable() {
		lines += wrap("  ", "      ", cmd.UseLine()) + "\n"
	}
	if cmd.HasAvailableSubCommands() {
		lines += "  " + cmd.CommandPath() + " COMMAND\n"
	}
	return lines
}

func aliasLine(cmd *cobra.Command) string {
	if len(cmd.Aliases) == 0 {
		return ""
	}
	return "  " + cmd.NameAndAliases()
}

func commandList(parent *cobra.Command, groupID string) string {
	var list strings.Builder
	for _, cmd := range parent.Commands() {
		if isListed := cmd.IsAvailableCommand() || cmd.Name() == "help"; isListed && cmd.GroupID == groupID {
			name := fmt.Sprintf("  %-*s ", cmd.NamePadding(), cmd.Name())
			fmt.Fprintln(&list, wrap(name, strings.Repeat(" ", len(name)), cmd.Short))
		}
	}
	return list.String()
}

// The headings of flags.
const (
	generalHeading = "Flags"
	sshHeading     = "SSH flags"
	s3Heading      = "S3 flags"
)

func headingOf(f *pflag.Flag) string {
	switch prefix, _, _ := strings.Cut(f.Name, "-"); {
	case prefix == "s3":
		return s3Heading
	case prefix == "ssh", prefix == "sudo", f.Name == "accept-new":
		return sshHeading
	}
	return generalHeading
}

func flagList(all *pflag.FlagSet, belongs func(*pflag.Flag) bool) string {
	var selected pflag.FlagSet
	selected.SortFlags = true
	all.VisitAll(func(f *pflag.Flag) {
		if belongs(f) {
			selected.AddFlag(withoutBoolValues(*f))
		}
	})
	return selected.FlagUsagesWrapped(helpWidth)
}

// withoutBoolValues keeps pflag from appending [=true|false] to a switch, which would leave too little room for the descriptions.
func withoutBoolValues(f pflag.Flag) *pflag.Flag {
	if f.Value.Type() == "bool" {
		f.Value = struct{ pflag.Value }{f.Value}
	}
	return &f
}

// reflow joins consecutive lines with the same indentation, and wraps them. Lines that are indented by a tab or four spaces are commands,
// and stay as they are.
func reflow(text string) string {
	type paragraph struct {
		indent, text string
		isProse      bool
	}

	var all []paragraph
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		words := strings.TrimLeft(line, " \t")
		p := paragraph{indent: strings.TrimSuffix(line, words), text: words}
		p.isProse = words != "" && slices.Contains([]string{"", "  "}, p.indent)

		if last := len(all) - 1; p.isProse && last >= 0 && all[last].isProse && all[last].indent == p.indent {
			all[last].text += " " + words
		} else {
			all = append(all, p)
		}
	}

	return strings.Join(lists.Map(all, func(p paragraph) string {
		if p.isProse {
			return wrap(p.indent, p.indent, p.text)
		}
		return p.indent + p.text
	}), "\n")
}

// wrap breaks text into lines. The first starts with prefix, and the others with indent.
func wrap(prefix, indent, text string) string {
	var done string
	line := prefix
	for i, word := range strings.Fields(text) {
		switch {
		case i == 0:
			line += word
		case len(line)+1+len(word) > helpWidth:
			done += line + "\n"
			line = indent + word
		default:
			line += " " + word
		}
	}
	return done + line
}
