package edit

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// Unit is an existing systemd service: its unit file, drop-ins and environment files.
type Unit struct {
	files    []File
	units    int // how many of the files are unit files
	prefix   string
	settings []setting
	exec     setting
	vars     []variable
	binary   string
	args     []arg
	flags    Flags
	other    []string
	config   int // the index of the file that has the flags, or 0; see readConfigFile
}

// ReadUnit reads a service: its unit file, then the drop-ins in the order in
// which systemd reads them, and the environment files that they name.
func ReadUnit(unit []File, env ...File) (Unit, error) { return ReadUnitEnv("", unit, env...) }

// ReadUnitEnv reads a service that also takes flags from environment variables with this prefix, as etcd does with ETCD_. The
// command line takes precedence.
func ReadUnitEnv(prefix string, unit []File, env ...File) (Unit, error) {
	u := Unit{files: slices.Concat(unit, env), units: len(unit), prefix: prefix}
	for i, f := range unit {
		found, err := readSettings(i, f.Path, f.Text)
		if err != nil {
			return Unit{}, err
		}
		u.settings = append(u.settings, found...)
	}
	if err := u.readVariables(); err != nil {
		return Unit{}, err
	}
	commands := u.effective("Service", "ExecStart")
	if len(commands) != 1 {
		return Unit{}, fmt.Errorf("%s: it has %d commands in ExecStart; only a service with exactly one is supported", u.name(), len(commands))
	}
	u.exec = commands[0]
	if err := u.certain(); err != nil {
		return Unit{}, err
	}
	if err := u.readCommand(); err != nil {
		return Unit{}, fmt.Errorf("%s: ExecStart: %w", u.files[u.exec.file].Path, err)
	}
	err := u.readConfigFile()
	return u, err
}

func (u Unit) name() string {
	if len(u.files) == 0 {
		return "the unit"
	}
	return u.files[0].Path
}

// effective returns the settings in effect. An empty one resets those before it.
func (u Unit) effective(section, key string) (out []setting) {
	for _, s := range u.settings {
		if s.section != section || s.key != key {
			continue
		}
		if out = append(out, s); s.value == "" {
			out = nil
		}
	}
	return out
}

// Setting returns the effective value of a key in a section, such as User in Service.
func (u Unit) Setting(section, key string) []string {
	return lists.Map(u.effective(section, key), func(s setting) string { return s.value })
}

// readVariables reads the environment. Later assignments win, and files take precedence over Environment=.
func (u *Unit) readVariables() error {
	for _, s := range u.effective("Service", "Environment") {
		words, err := splitWords(s.file, s.chars, true)
		if err != nil {
			return fmt.Errorf("%s: Environment: %w", u.files[s.file].Path, err)
		}
		for _, w := range words {
			eq := equals(w)
			if eq < 0 {
				continue
			}
			v := variable{name: w.text()[:eq], file: s.file, inWord: &w}
			for _, d := range w.bytes[eq+1:] {
				v.chars = append(v.chars, char{d.b, d.from})
				v.escaped = v.escaped || d.to-d.from > 1 || d.b == '%'
			}
			u.vars = append(u.vars, v)
		}
	}
	for i := u.units; i < len(u.files); i++ {
		u.vars = append(u.vars, readEnvironment(i, u.files[i].Text)...)
	}
	return nil
}

// lookup returns the effective assignment of a variable.
func (u Unit) lookup(name string) (variable, bool) {
	for _, v := range slices.Backward(u.vars) {
		if v.name == name {
			return v, true
		}
	}
	return variable{}, false
}

// readCommand splits ExecStart and expands its variables.
func (u *Unit) readCommand() error {
	words, err := splitWords(u.exec.file, u.exec.chars, true)
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New("it is empty")
	}
	u.binary = strings.TrimLeft(words[0].text(), "@-:+!|")
	prefixes := strings.TrimSuffix(words[0].text(), u.binary)
	if strings.Contains(prefixes, "@") {
		return errors.New("it overrides the process name (@), which is not supported")
	}
	for _, w := range words[1:] {
		if w.text() == ";" {
			return errors.New("it has several commands, which is not supported")
		}
		more, err := u.expand(w, strings.Contains(prefixes, ":"))
		if err != nil {
			return err
		}
		u.args = append(u.args, more...)
	}
	u.flags, u.other = SplitArguments(u.Words())
	u.addEnvironmentFlags()
	return nil
}

// addEnvironmentFlags adds the variables that stand for flags.
func (u *Unit) addEnvironmentFlags() {
	if u.prefix == "" {
		return
	}
	onLine := u.flags
	for i, v := range u.vars {
		name, is := strings.CutPrefix(v.name, u.prefix)
		name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
		counts, _ := u.lookup(v.name)
		if is && !onLine.Has(name) && counts.file == v.file && counts.from == v.from && counts.inWord == v.inWord {
			u.flags = append(u.flags, Flag{Name: name, Value: stringOf(v.chars), at: -1 - i})
		}
	}
}

// Binary returns the executable in ExecStart.
func (u Unit) Binary() string { return u.binary }

// Flags returns the service's effective flags.
func (u Unit) Flags() Flags { return u.flags }

// Words returns all arguments, as the process receives them.
func (u Unit) Words() []string {
	return lists.Map(u.args, func(a arg) string { return a.text })
}

// Files returns the unit files and environment files, in the order in which they were given.
func (u Unit) Files() []File { return slices.Clone(u.files) }

// Set gives a flag these values, one per occurrence. With no values, it removes the flag. If another unit shares the environment
// file, parse that unit again with the new file to verify that it is unaffected.
func (u Unit) Set(name string, values ...string) (Unit, error) {
	edits, err := u.editsFor(name, values)
	if err != nil {
		return Unit{}, fmt.Errorf("%s: %w", u.name(), err)
	}
	if len(edits) == 0 {
		return u, nil
	}
	files, err := apply(u.files, edits)
	if err != nil {
		return Unit{}, err
	}
	out, err := ReadUnitEnv(u.prefix, files[:u.units], files[u.units:]...)
	if err == nil {
		err = verified(u.flags, out.flags, name, values)
	}
	if err == nil && (out.binary != u.binary || !slices.Equal(out.other, u.other)) {
		err = fmt.Errorf("--%s cannot be changed here without affecting the rest of the command line. Change it manually", name)
	}
	if err != nil {
		return Unit{}, fmt.Errorf("%s: %w", u.name(), err)
	}
	return out, nil
}

// SetList sets the items of a list flag in its existing style: repeated, or comma-separated.
func (u Unit) SetList(name string, items ...string) (Unit, error) {
	return u.Set(name, listValues(u.flags, name, items)...)
}
