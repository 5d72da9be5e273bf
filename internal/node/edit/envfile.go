package edit

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// variable is an assignment of an environment file or of Environment=.
type variable struct {
	name      string
	file      int
	from, to  int    // the span of its value, including quotes
	chars     []char // its value
	escaped   bool   // the value contains escapes
	inWord    *word  // its word in Environment=
	ambiguous bool   // systemd versions disagree on whether it takes effect
}

// readEnvironment reads a file of EnvironmentFile= by the rules of systemd.exec(5).
func readEnvironment(file int, text string) (out []variable) {
	ambiguous := -1 // the start of the line after a comment that ends in a backslash
	for at := 0; at < len(text); {
		for at < len(text) && blank(text[at]) {
			at++
		}
		if at == len(text) {
			return out
		}
		end, next := lineBreak(text, at)
		if text[at] == '#' || text[at] == ';' {
			if continued(text[at:end]) && next == end+1 { // \r\n ends the comment in every systemd version
				ambiguous = next
			}
			at = end
			continue
		}
		eq := strings.IndexByte(text[at:end], '=')
		if eq < 0 {
			at = end
			continue
		}
		v := variable{name: strings.TrimSpace(text[at : at+eq]), file: file}
		v.ambiguous = ambiguous >= 0 && strings.TrimLeft(text[ambiguous:at], " \t") == ""
		at = v.readValue(text, at+eq+1)
		out = append(out, v)
	}
	return out
}

// readValue parses a value from an offset, and returns where it ends.
func (v *variable) readValue(text string, at int) int {
	for at < len(text) && strings.IndexByte(" \t", text[at]) >= 0 {
		at++
	}
	v.from, v.to = at, at
	var quote byte
	before := true // no unquoted text yet, so a quote opens a string
	protected := 0 // this many bytes are exempt from trimming
	for ; at < len(text); at++ {
		b := text[at]
		if (b == '\n' || b == '\r') && quote == 0 {
			break
		}
		switch {
		case quote != 0 && b == quote:
			quote, before = 0, true
		case quote == 0 && before && (b == '"' || b == '\''):
			quote = b
		case quote == 0 && before && blank(b):
			continue
		case b == '\\' && quote != '\'' && at+1 < len(text):
			v.escape(text, at, quote)
			before = false
			at++
		default:
			before = before && quote != 0
			v.chars = append(v.chars, char{b, at})
		}
		if quote != 0 || !blank(b) {
			protected, v.to = len(v.chars), min(at+1, len(text))
		}
	}
	v.chars = v.chars[:protected]
	return at
}

// escape parses a backslash and the character that it escapes.
func (v *variable) escape(text string, at int, quote byte) {
	v.escaped = true
	next := text[at+1]
	if next == '\n' || next == '\r' && quote == 0 { // with \r\n, the \n still ends the value
		return
	}
	if quote == '"' && strings.IndexByte("\"\\`$", next) < 0 {
		v.chars = append(v.chars, char{'\\', at})
	}
	v.chars = append(v.chars, char{next, at + 1})
}

// certain returns an error if the command uses a variable that only some systemd versions see: before 254, a backslash continues a
// comment.
func (u Unit) certain() error {
	for _, v := range u.vars {
		used := u.prefix != "" && strings.HasPrefix(v.name, u.prefix) ||
			strings.Contains(u.exec.value, "${"+v.name+"}") || slices.Contains(strings.Fields(u.exec.value), "$"+v.name)
		if v.ambiguous && used {
			f := u.files[v.file]
			return fmt.Errorf("%s:%d: the comment before this line ends in a backslash, so systemd ignores %s before version 254 and reads it in "+
				"later versions; remove the backslash", f.Path, lineOf(f.Text, v.from), v.name)
		}
	}
	return nil
}

var plainValue = regexp.MustCompile(`^[A-Za-z0-9_./:,=@+\[\]*~-]*$`)

// set returns the edit that assigns a value to a variable, and keeps its quotes.
func (v variable) set(text, value string) (edit, error) {
	if !plainValue.MatchString(value) {
		return edit{}, fmt.Errorf("%s: quorate does not write a value with spaces, quotes or dollar signs into a variable; set it manually",
			v.name)
	}
	e := edit{v.file, v.from, v.to, value}
	if n := v.to - v.from; n >= 2 && strings.IndexByte(`"'`, text[v.from]) >= 0 && text[v.to-1] == text[v.from] {
		e.from, e.to = v.from+1, v.to-1
	}
	return e, nil
}
