package edit

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Flag is one occurrence of a flag on a command line.
type Flag struct {
	Name, Value string
	Bare        bool // a boolean flag without a value

	editable bool // see Flags.LacksConfigFile
	separate bool // --name value
	at       int  // the index of its word; negative for an environment variable
}

// Flags is a normalized command line: its flags, in order.
type Flags []Flag

// same reports whether two names are those of one flag.
func same(a, b string) bool { return canonical(a) == canonical(b) }

// canonical returns a flag's usual name. Components accept underscores for dashes, and old API servers a former name of one flag.
func canonical(name string) string {
	if name = strings.ReplaceAll(name, "_", "-"); name == "experimental-encryption-provider-config" {
		return "encryption-provider-config"
	}
	return name
}

// value returns a flag's value, which is true for a bare flag.
func (f Flag) value() string {
	if f.Bare {
		return "true"
	}
	return f.Value
}

// Get returns the value of each occurrence of a flag.
func (f Flags) Get(name string) (out []string) {
	for _, one := range f {
		if same(one.Name, name) {
			out = append(out, one.value())
		}
	}
	return out
}

// Has reports whether a flag is present.
func (f Flags) Has(name string) bool { return len(f.Get(name)) > 0 }

// One returns the effective value of a single-valued flag, which is the last, or "".
func (f Flags) One(name string) string {
	if all := f.Get(name); len(all) > 0 {
		return all[len(all)-1]
	}
	return ""
}

// lastWins reports whether each occurrence of a list flag replaces the one before, as with etcd's lists of URLs and members.
func lastWins(name string) bool { return name == "initial-cluster" || strings.HasSuffix(name, "-urls") }

// List returns the items of a list flag, which may be comma-separated, repeated, or both.
func (f Flags) List(name string) (out []string) {
	for _, value := range f.Get(name) {
		if lastWins(name) {
			out = nil
		}
		if value != "" {
			out = append(out, strings.Split(value, ",")...)
		}
	}
	return out
}

// Names returns the distinct flag names, in order.
func (f Flags) Names() (out []string) {
	for _, one := range f {
		if !slices.ContainsFunc(out, func(n string) bool { return same(n, one.Name) }) {
			out = append(out, one.Name)
		}
	}
	return out
}

// Equal reports whether two command lines are equivalent, ignoring the order of flags.
func (f Flags) Equal(g Flags) bool { return f.equalBut("", g) }

func (f Flags) equalBut(name string, g Flags) bool {
	return maps.EqualFunc(f.without(name), g.without(name), slices.Equal)
}

// without returns all flags but one, with their values.
func (f Flags) without(name string) map[string][]string {
	out := map[string][]string{}
	for _, one := range f {
		if !same(one.Name, name) {
			key := strings.ReplaceAll(one.Name, "_", "-")
			out[key] = append(out[key], one.value())
		}
	}
	return out
}

// ReadArguments parses the arguments of a process, without the binary. Underscores in names become dashes, as in the components.
func ReadArguments(words []string) Flags {
	flags, _ := SplitArguments(words)
	for i, f := range flags {
		flags[i].Name = strings.ReplaceAll(f.Name, "_", "-")
	}
	return flags
}

// SplitArguments parses the words after the binary, and keeps the spelling of names. other holds the words that are not flags.
func SplitArguments(words []string) (out Flags, other []string) {
	for i := 0; i < len(words); i++ {
		w := words[i]
		name := strings.TrimPrefix(strings.TrimPrefix(w, "-"), "-")
		if name == w || name == "" {
			other = append(other, w)
			continue
		}
		f := Flag{at: i}
		var has bool
		f.Name, f.Value, has = strings.Cut(name, "=")
		switch {
		case has:
		case i+1 < len(words) && !strings.HasPrefix(words[i+1], "-"):
			i++
			f.Value, f.separate = words[i], true
		default:
			f.Bare = true
		}
		out = append(out, f)
	}
	return out, other
}

// commandLine is a text whose flags can be changed, one by one.
type commandLine interface {
	setValue(f Flag, value string) ([]edit, error)
	remove(f Flag) ([]edit, error)
	// insert adds a flag after another, or at the end.
	insert(preceding *Flag, name, value string) ([]edit, error)
}

// setFlag returns the edits that give a flag these values, or remove it if there are none. It returns no edits if nothing changes.
func setFlag(c commandLine, flags Flags, name string, values []string) (edits []edit, err error) {
	if slices.Equal(flags.Get(name), values) {
		return nil, nil
	}
	add := func(more []edit, wrong error) {
		if err == nil {
			edits, err = append(edits, more...), wrong
		}
	}
	var last *Flag
	i := 0
	for _, f := range flags {
		if !same(f.Name, name) {
			continue
		}
		switch {
		case i >= len(values):
			add(c.remove(f))
		case f.value() != values[i]:
			add(c.setValue(f, values[i]))
		}
		i++
		last = &f
	}
	for ; i < len(values); i++ {
		add(c.insert(last, name, values[i]))
	}
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", name, err)
	}
	return edits, nil
}

// listValues formats items for a list flag in its existing style: repeated, or comma-separated.
func listValues(flags Flags, name string, items []string) []string {
	found := flags.Get(name)
	switch {
	case slices.Equal(flags.List(name), items):
		return found
	case len(items) == 0:
		return nil
	case len(found) > 1 && len(flags.List(name)) == len(found) && !lastWins(name):
		return items
	}
	return []string{strings.Join(items, ",")}
}

// verified checks that an edit made the intended change and no other.
func verified(before, after Flags, name string, values []string) error {
	switch {
	case !slices.Equal(after.Get(name), values):
		return fmt.Errorf("--%s cannot be set to %q here: it would be read as %q. Change it manually", name, values, after.Get(name))
	case !before.equalBut(name, after):
		return fmt.Errorf("--%s cannot be changed here without affecting another flag. Change it manually", name)
	}
	return nil
}
