package lint

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/finding"
)

// Part is one file of a configuration.
type Part struct {
	Name string
	Text []byte
}

// Config is the configuration of one load balancer, assembled from one or more files into a single text.
type Config struct {
	Kind   string // nginx, haproxy or keepalived; "" if it is none of them
	Text   []byte
	Given, // the files that the user named
	Missing []string // included files that were not found
	at     []place  // the origin of each line of Text
	others []router // the Keepalived instances of other hosts, from the other configurations
}

type place struct {
	file string
	line int
}

// Place maps a line of Text to its file and its line in that file. Lines are numbered from 1.
func (c Config) Place(line int) (file string, in int) {
	if line < 1 || line > len(c.at) {
		return cmp.Or(c.Given...), 0
	}
	return c.at[line-1].file, c.at[line-1].line
}

// Finder returns the files that match the pattern of an include in the file from, or none if they are unavailable.
type Finder func(from, pattern string) []Part

// Assemble combines files into configurations as the load balancers do. Includes are expanded in place. Consecutive HAProxy files are
// concatenated, unless they have a section of the same name and so belong to different load balancers.
func Assemble(given []Part, find Finder) (out []Config) {
	used := map[string]bool{}
	search := func(from, pattern string) (found []Part) {
		for _, p := range given {
			if p.Name != from && included(pattern, p.Name) {
				found, used[p.Name] = append(found, p), true
			}
		}
		if len(found) == 0 && find != nil {
			found = find(from, pattern)
		}
		return found
	}
	for _, p := range given {
		c := Config{Kind: kindOf(p.Text), Given: []string{p.Name}}
		c.add(p, search, nil)
		if last := len(out) - 1; c.Kind == "haproxy" && last >= 0 && out[last].Kind == c.Kind && !sameNames(out[last].Text, c.Text) {
			out[last].join(c)
			continue
		}
		out = append(out, c)
	}
	whole := map[string]bool{} // files that are checked where they are included
	for _, c := range out {
		for _, p := range c.at {
			whole[p.file] = whole[p.file] || !slices.Contains(c.Given, p.file)
		}
	}
	return relate(slices.DeleteFunc(out, func(c Config) bool { return len(c.Given) == 1 && used[c.Given[0]] && whole[c.Given[0]] }))
}

// relate joins the parts of an nginx configuration that share an upstream, and gives each Keepalived configuration the instances of the
// others.
func relate(configs []Config) (out []Config) {
	for i, c := range configs {
		for k, other := range configs {
			if k != i && c.Kind == "keepalived" && other.Kind == c.Kind && other.Given[0] != c.Given[0] {
				c.others = append(c.others, other.routers()...)
			}
		}
		if at := slices.IndexFunc(out, func(o Config) bool { return o.usesUpstreamOf(c) || c.usesUpstreamOf(o) }); at >= 0 {
			out[at].join(c)
		} else {
			out = append(out, c)
		}
	}
	return out
}

// included reports whether the pattern of an include matches a file. The file may be a copy, so only its name is compared and, for a
// pattern with wildcards, the name of its directory.
func included(pattern, name string) bool {
	dir, base := path.Split(pattern)
	is, _ := path.Match(base, filepath.Base(name))
	if strings.ContainsAny(base, "*?[") {
		is = is && filepath.Base(filepath.Dir(name)) == path.Base(path.Clean(dir))
	}
	return is
}

func (c *Config) join(more Config) {
	if n := len(c.Text); n > 0 && c.Text[n-1] != '\n' {
		c.Text = append(c.Text, '\n')
	}
	c.at = c.at[:strings.Count(string(c.Text), "\n")]
	c.Text, c.at = append(c.Text, more.Text...), append(c.at, more.at...)
	c.Given, c.Missing = append(c.Given, more.Given...), append(c.Missing, more.Missing...)
}

// maxText limits the size of a configuration with all its includes, in bytes.
const maxText = 16 << 20

// add appends a file, and expands its includes. within lists the files that include it.
func (c *Config) add(p Part, find Finder, within []string) {
	within = append(within, p.Name)
	take := func(text []byte, line int) {
		for range strings.Count(string(text), "\n") {
			c.at = append(c.at, place{p.Name, line})
			line++
		}
		c.Text = append(c.Text, text...)
	}
	from, line := 0, 1
	for _, inc := range includes(c.Kind, p.Text) {
		parts := find(p.Name, inc.arg(1))
		if len(parts) == 0 {
			c.Missing = append(c.Missing, inc.arg(1))
		}
		parts = slices.DeleteFunc(parts, func(p Part) bool { return slices.Contains(within, p.Name) })
		if len(parts) == 0 || len(within) > deepest || len(c.Text) > maxText {
			continue
		}
		before := p.Text[from:inc.from]
		take(slices.Concat(before, []byte("\n")), line)
		for _, part := range parts {
			c.add(part, find, within)
			c.Text, c.at = append(c.Text, '\n'), append(c.at, place{part.Name, strings.Count(string(part.Text), "\n") + 1})
		}
		line += strings.Count(string(p.Text[from:inc.to]), "\n")
		from = inc.to
	}
	take(p.Text[from:], line)
	if len(within) == 1 { // the last line, which has no newline
		c.at = append(c.at, place{p.Name, strings.Count(string(p.Text), "\n") + 1})
	}
}

// includes returns the include statements of a text, in order.
func includes(kind string, text []byte) (out []statement) {
	if kind != "nginx" && kind != "keepalived" {
		return nil
	}
	top, err := readerOf(kind, text).statements(0)
	if err != nil {
		return nil // Lint reports the error
	}
	for _, s := range nested(top) {
		if strings.HasPrefix(s.name(), "include") && len(s.words) == 2 { // Keepalived has several variants
			out = append(out, s)
		}
	}
	return out
}

// sameNames reports whether two HAProxy configurations have a section of the same name, which is invalid within one.
func sameNames(a, b []byte) bool {
	names := map[string]bool{}
	for _, s := range sections(a) {
		for _, side := range s.sides() {
			names[side] = true
		}
	}
	return slices.ContainsFunc(sections(b), func(s section) bool {
		return slices.ContainsFunc(s.sides(), func(side string) bool { return names[side] })
	})
}

// sides returns the names that a section occupies. A frontend and a backend may have the same name.
func (s section) sides() []string {
	switch s.name() {
	case "frontend", "backend":
		return []string{s.name() + " " + s.arg(1)}
	case "listen":
		return []string{"frontend " + s.arg(1), "backend " + s.arg(1)}
	}
	return nil
}

// template matches the placeholders of Jinja, Go templates and ERB. It must not match HAProxy's and nginx's own syntax, which also uses
// braces and percent signs.
var template = regexp.MustCompile(`\{\{-?\s*[\w.$"(][^{}]*\}\}|` +
	`\{%-?\s*(?:if|for|set|else|elif|endif|endfor|block|include|macro|raw|with)\b|<%[=-]?\s`)

// unfilled returns the first template placeholder outside a comment, and its line. The line is 0 if there is none.
func unfilled(text []byte) (line int, what string) {
	n := 0
	for l := range strings.Lines(string(text)) {
		n++
		if what := template.FindString(l); what != "" && !strings.HasPrefix(strings.TrimSpace(l), "#") {
			return n, what
		}
	}
	return 0, ""
}

// Lint checks a configuration. It returns a File for each given file, and for each included file that has findings.
func (c Config) Lint(known Known) ([]File, error) {
	out, leads, err := c.judge(known)
	if err != nil {
		if at := (lineError{}); errors.As(err, &at) && len(c.at) > 0 {
			file, line := c.Place(at.line)
			return []File{{Name: file, Kind: c.Kind}}, fmt.Errorf("%s: line %d: %s", file, line, at.what)
		}
		return []File{{Name: c.Given[0], Kind: c.Kind}}, fmt.Errorf("%s: %w", c.Given[0], err)
	}
	var files []File
	for _, name := range c.Given {
		files = append(files, File{Name: name, Kind: c.Kind, Leads: leads})
	}
	for _, one := range out {
		one.File, one.Line = c.Place(one.Line)
		at := slices.IndexFunc(files, func(f File) bool { return f.Name == one.File })
		if at < 0 {
			at, files = len(files), append(files, File{Name: one.File, Kind: c.Kind, Leads: leads})
		}
		files[at].Findings = append(files[at].Findings, one)
	}
	for _, f := range files {
		slices.SortStableFunc(f.Findings, func(a, b finding.Finding) int { return cmp.Compare(a.Line, b.Line) })
	}
	return files, nil
}

// IsTemplate reports whether the configuration contains template placeholders.
func (c Config) IsTemplate() bool {
	line, _ := unfilled(c.Text)
	return line > 0
}

func (c Config) judge(known Known) (out Findings, leads bool, err error) {
	if line, what := unfilled(c.Text); line > 0 {
		out.add(line, "a template: "+what+" is not filled in, so the file cannot be checked", "pass the rendered file")
		return out, false, nil
	}
	switch c.Kind {
	case "nginx":
		out, leads, err = nginx(c.Text, c.Missing, known)
	case "haproxy":
		out, leads = haproxy(c.Text, known)
	case "keepalived":
		out, err = keepalived(c.Text, c.Missing, c.others)
	default:
		err = errors.New("not an nginx, HAProxy or keepalived configuration: it has none of their sections")
	}
	return out, leads, err
}

// Lint checks a single file. It returns an error, with the location, if that is not a valid nginx, HAProxy or Keepalived configuration.
func Lint(name string, text []byte, known Known) (File, error) {
	files, err := Assemble([]Part{{name, text}}, nil)[0].Lint(known)
	return files[0], err
}
