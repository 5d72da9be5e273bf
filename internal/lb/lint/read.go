package lint

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// statement is a directive, with its location and its block.
type statement struct {
	words []string
	line  int
	block []statement
	at    []span // the location of each word
	span         // including its terminator
}

// span is a range of byte offsets in the text.
type span struct{ from, to int }

func (s statement) name() string { return s.words[0] }

// arg returns the word at index i, or "" if there is none.
func (s statement) arg(i int) string {
	if i < len(s.words) {
		return s.words[i]
	}
	return ""
}

// all returns the statements with a given name.
func all(list []statement, name string) (out []statement) {
	for _, s := range list {
		if s.name() == name {
			out = append(out, s)
		}
	}
	return out
}

// nested returns the statements and those in their blocks, in the order of the text.
func nested(list []statement) (out []statement) {
	for _, s := range list {
		out = append(append(out, s), nested(s.block)...)
	}
	return out
}

// last returns the last statement with a given name, which is the effective one.
func last(list []statement, name string) (statement, bool) {
	found := all(list, name)
	if len(found) == 0 {
		return statement{}, false
	}
	return found[len(found)-1], true
}

// deepest limits the nesting of blocks. Real configurations have up to four levels.
const deepest = 32

// reader splits text into words. A statement ends with a semicolon in nginx, and at the end of the line in Keepalived.
type reader struct {
	text     []byte // the unread text
	size     int    // the length of the whole text
	begun    int    // the offset of the last word read
	line     int
	byLine   bool
	flat     bool   // braces are ordinary characters
	comments string // the characters that start a comment
}

func newReader(text []byte) *reader {
	return &reader{text: text, size: len(text), line: 1, comments: "#"}
}

// readerOf returns a reader for the syntax of nginx or Keepalived.
func readerOf(kind string, text []byte) *reader {
	r := newReader(text)
	if kind == "keepalived" {
		r.byLine, r.comments = true, "#!"
	}
	return r
}

// lineError is a syntax error and its line.
type lineError struct {
	line int
	what string
}

func (e lineError) Error() string { return fmt.Sprintf("line %d: %s", e.line, e.what) }

// offset returns the number of bytes read so far.
func (r *reader) offset() int { return r.size - len(r.text) }

// statements parses until the end of the block or of the text.
func (r *reader) statements(depth int) (out []statement, err error) {
	if depth > deepest {
		return nil, lineError{r.line, fmt.Sprintf("blocks are nested more than %d deep", deepest)}
	}
	var s statement
	begun := r.line
	end := func() {
		if len(s.words) > 0 {
			if s.to == 0 {
				s.to = s.at[len(s.at)-1].to
			}
			out = append(out, s)
		}
		s = statement{}
	}
	for {
		word, mark := r.next()
		switch {
		case mark == 0 && word == "":
			end()
			if depth > 0 {
				return out, lineError{begun, "the block that begins here does not end"}
			}
			return out, nil
		case mark == '}':
			end()
			if depth == 0 {
				return out, lineError{r.line, "} without {"}
			}
			return out, nil
		case mark == '{':
			if len(s.words) == 0 && r.byLine && len(out) > 0 { // the brace is on its own line
				s, out = out[len(out)-1], out[:len(out)-1]
			}
			if len(s.words) == 0 {
				return out, lineError{r.line, "{ without a name"}
			}
			if s.block, err = r.statements(depth + 1); err != nil {
				return out, err
			}
			s.to = r.offset()
			end()
		case mark == ';' || mark == '\n':
			if mark == ';' {
				s.to = r.offset()
			}
			end()
		default:
			if len(s.words) == 0 {
				s.line, s.from = r.line, r.begun
			}
			s.words, s.at = append(s.words, word), append(s.at, span{r.begun, r.offset()})
		}
	}
}

// next returns the next word or delimiter: { } ; or, if byLine is set, a newline.
func (r *reader) next() (word string, mark byte) {
	for len(r.text) > 0 {
		c := r.text[0]
		switch {
		case c == '\n':
			r.text = r.text[1:]
			r.line++
			if r.byLine {
				return "", '\n'
			}
		case c == ' ' || c == '\t' || c == '\r':
			r.text = r.text[1:]
		case strings.IndexByte(r.comments, c) >= 0:
			for len(r.text) > 0 && r.text[0] != '\n' {
				r.text = r.text[1:]
			}
		case r.ends(c):
			r.text = r.text[1:]
			return "", c
		default:
			r.begun = r.offset()
			return r.word(), 1
		}
	}
	return "", 0
}

// ends reports whether a character is a delimiter.
func (r *reader) ends(c byte) bool { return !r.flat && (c == '{' || c == '}') || !r.byLine && c == ';' }

// word reads one word and removes its quotes. It may span lines within quotes.
func (r *reader) word() string {
	var b strings.Builder
	var quote byte
	for len(r.text) > 0 {
		c := r.text[0]
		switch {
		case c == '\\' && len(r.text) > 1:
			b.WriteByte(r.text[1])
			if r.text[1] == '\n' {
				r.line++
			}
			r.text = r.text[2:]
			continue
		case c == '$' && !r.flat && variable.Match(r.text): // its braces do not open a block
			name := variable.Find(r.text)
			b.Write(name)
			r.text = r.text[len(name):]
			continue
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\'') && b.Len() == 0:
			quote = c
		case quote == 0 && (strings.IndexByte(" \t\r\n", c) >= 0 || r.ends(c)):
			return b.String()
		default:
			if c == '\n' {
				r.line++
			}
			b.WriteByte(c)
		}
		r.text = r.text[1:]
	}
	return b.String()
}

var (
	variable = regexp.MustCompile(`^\$\{\w+\}`)
	parts    = regexp.MustCompile(`^(?:\d+(?:us|ms|s|m|h|d)?)+$`)
	part     = regexp.MustCompile(`(\d+)(us|ms|s|m|h|d)?`)
	units    = map[string]time.Duration{"us": time.Microsecond, "ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour,
		"d": 24 * time.Hour}
)

// filledIn reports whether a word contains a variable, whose value is known only where the load balancer runs.
func filledIn(word string) bool { return strings.Contains(word, "$") }

// duration parses an nginx or HAProxy time, such as 1h30m. bare is the unit of a plain number.
func duration(s string, bare time.Duration) (sum time.Duration, ok bool) {
	if !parts.MatchString(s) {
		return 0, false
	}
	for _, m := range part.FindAllStringSubmatch(s, -1) {
		n, err := strconv.ParseInt(m[1], 10, 32)
		if err != nil {
			return 0, false
		}
		unit, named := units[m[2]]
		if !named {
			unit = bare
		}
		sum += time.Duration(n) * unit
	}
	return sum, true
}
