package host

import (
	"maps"
	"net/netip"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/util/lists"
)

// Lookups lets hosts share a run of `ssh -G` if the configuration cannot tell them apart. ssh still computes every setting: this
// only finds out which hosts match the same Host patterns. The zero value is ready to use.
type Lookups struct {
	once     sync.Once
	text     string   // of all configuration files, in lower case
	patterns []string // of their Host lines
	shared   bool     // nothing but the patterns makes hosts differ

	aliases map[string][]string // the names of Host blocks, by their HostName in lower case

	commonOnce sync.Once
	common     settings // of a host that the configuration does not mention; nil if ssh has failed

	modelMu   sync.Mutex
	model     model           // see firstModel
	notModels map[string]bool // names that have no settings of their own

	groups sync.Map // of *lookup, by the patterns that match
}

// lookup is the result for a group of hosts.
type lookup struct {
	once sync.Once
	name string // the host that ssh ran for
	set  settings
}

// settings returns the settings for a host. ask runs `ssh -G` for it.
func (l *Lookups) settings(name string, ask func(options ...string) (settings, string, error)) (set settings, err error) {
	if l != nil {
		l.once.Do(func() {
			var log string
			if set, log, err = ask("-v"); err == nil {
				l.shared = l.read(log)
			}
			if group := l.group(name); group != nil { // before the hosts that wait here can start a run for the same group
				group.once.Do(func() { group.name, group.set = name, set })
			}
		})
	}
	if group := l.group(name); group != nil {
		group.once.Do(func() {
			group.name = name
			group.set, _, _ = ask()
		})
		if set = maps.Clone(group.set); slices.Equal(set["hostname"], []string{group.name}) { // the default
			set["hostname"] = []string{name}
		}
	}
	if set == nil { // an error is not shared: it may be that of one host's context
		set, _, err = ask()
	}
	return set, err
}

// plainName matches host names that ssh does not normalize.
var plainName = regexp.MustCompile(`^[a-z][a-z0-9_.-]*$`)

// group returns nil for a host that needs its own run. That includes one whose name is in the configuration, perhaps as a HostName.
func (l *Lookups) group(name string) *lookup {
	address, err := netip.ParseAddr(name)
	plain := plainName.MatchString(name) || err == nil && address.WithZone("").Unmap().String() == name
	if l == nil || !l.shared || !plain || strings.Contains(l.text, name) {
		return nil
	}
	var matching strings.Builder
	for _, pattern := range l.patterns {
		if matches, _ := path.Match(pattern, name); matches { // read has refused malformed ones
			matching.WriteString(pattern + " ")
		}
	}
	group, _ := l.groups.LoadOrStore(matching.String(), &lookup{})
	return group.(*lookup)
}

// read reads the files that `ssh -v` has logged, and reports whether hosts can share results. ssh reads the file of an Include even
// in a block that does not apply, so these are the files of every host.
func (l *Lookups) read(log string) bool {
	var files []string
	for line := range strings.Lines(log) {
		if file, is := strings.CutPrefix(strings.TrimRight(line, "\r\n"), "debug1: Reading configuration data "); is {
			files = append(files, file)
		}
	}
	isIncluder := func(file string) bool { return strings.HasPrefix(path.Base(file), includerPrefix) }
	if len(files) == 0 || !isIncluder(files[0]) || len(log) >= maxStderr {
		return false
	}
	for _, file := range slices.Compact(slices.Sorted(slices.Values(files))) {
		if isIncluder(file) {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return false
		}
		l.readAliases(string(text))
		l.text += strings.NewReplacer(`"`, "", "'", "").Replace(strings.ToLower(string(text))) + "\n"
	}
	for line := range strings.Lines(l.text) {
		if !l.readLine(line) {
			return false
		}
	}
	return true
}

// readLine collects the patterns of a Host line. It returns false for a line that may depend on the host in another way.
func (l *Lookups) readLine(line string) bool {
	words := strings.Fields(strings.Replace(line, "=", " ", 1))
	switch {
	case len(words) == 0, words[0][0] == '#', words[0] == "controlpath": // loginWithSSH looks that up again
	case words[0] == "host":
		for _, pattern := range words[1:] {
			l.patterns = append(l.patterns, strings.TrimPrefix(pattern, "!"))
		}
		return !strings.ContainsAny(line, `[\`)
	case words[0] == "match": // Red Hat's default configuration has "Match final all"
		return slices.Contains([]string{"all", "final all"}, strings.Join(words[1:], " "))
	case strings.HasPrefix(words[0], "canonical"), strings.Contains(line, "%"):
		return false
	}
	return true
}

// readAliases collects the Host blocks that have a HostName. They are only candidates: ssh confirms each before it is used.
func (l *Lookups) readAliases(text string) {
	if l.aliases == nil {
		l.aliases = map[string][]string{}
	}

	alias := ""
	for line := range strings.Lines(text) {
		words := strings.Fields(strings.NewReplacer("=", " ", `"`, "").Replace(line))
		if len(words) < 2 {
			continue
		}
		switch strings.ToLower(words[0]) {
		case "host":
			alias, _ = lists.Find(words[1:], func(pattern string) bool { return !strings.ContainsAny(pattern, "*?!") })
		case "match":
			alias = ""
		case "hostname":
			if target := strings.ToLower(words[1]); alias != "" {
				l.aliases[target] = append(l.aliases[target], alias)
			}
		}
	}
}
