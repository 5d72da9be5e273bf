package spec

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"sort"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/localfile"
)

// text is what a person saved or pasted, as YAML's parser takes it; not ok: it is
// no text, which is noted.
func (r *report) text(data []byte) (text []byte, ok bool) {
	data = localfile.Text(data)
	if i, bad := notText(data); bad {
		r.misread(i)
		return nil, false
	}
	r.warnInvisible(data)
	return asTyped(data), true
}

// Manifest is a file of Kubernetes objects as their decoder takes it, which finds the end
// of a document only in UTF-8 and behind a line feed. What is pasted is mended only where
// it is no YAML as it stands: values may be meant to hold any character.
func Manifest(name string, data []byte) ([]byte, error) {
	text := localfile.Text(data)
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	if _, err := documents(text); err == nil || bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) { // JSON has no marks between objects
		return text, nil
	}
	text = asTyped(text)
	if _, err := documents(text); err != nil {
		if i := syntaxIssue(text, err); i.Next != "" { // else the decoder says what it makes of it
			return nil, fmt.Errorf("%s:%d: %s; %s", name, i.Line, i.Problem, i.Next)
		}
	}
	return text, nil
}

// asTyped is text that came by a browser or a chat program as it was meant: with
// ordinary blanks, without characters that nobody sees, and without Markdown's
// fences. Each line stays where it is.
func asTyped(text []byte) []byte {
	text = bytes.Map(func(r rune) rune {
		switch {
		case r < utf8Only:
			return r
		case unicode.Is(unicode.Zs, r):
			return ' '
		case unicode.Is(unicode.Cf, r): // such as zero-width spaces and the mark of UTF-8
			return -1
		}
		return r
	}, text)
	if m := fenced.FindSubmatchIndex(text); m != nil {
		text[m[2]], text[m[4]] = '#', '#' // comments
	}
	return text
}

const utf8Only = 0x80 // the first character that ASCII lacks

// fenced is a text that begins with Markdown's fence, and where its fences stand.
var fenced = regexp.MustCompile("(?s)^\\s*(`)``[^\\n]*\\n(?:.*\\n)?[ \\t]*(`)``[ \\t\\r]*(?:\\n|$)")

var yamlLine = regexp.MustCompile(`^yaml: (?:line \d+: )?`)

// syntaxIssue says where and why a text is not YAML. The parser's own line is often
// that of the block in which the mistake lies: the mistake is in the first line
// with which the text fails in the same way.
func syntaxIssue(text []byte, err error) Issue {
	lines := bytes.SplitAfter(text, []byte("\n"))
	at := sort.Search(len(lines), func(n int) bool {
		_, short := documents(bytes.Join(lines[:n+1], nil))
		return short != nil && short.Error() == err.Error()
	})
	for _, n := range []int{at, at - 1} {
		if n < 0 || n >= len(lines) {
			continue
		}
		line := strings.TrimRight(string(lines[n]), "\r\n")
		for _, c := range causes {
			if c.in.MatchString(line) {
				return Issue{Line: n + 1, Problem: "not YAML: " + c.problem, Next: c.next}
			}
		}
	}
	says := yamlLine.ReplaceAllString(strings.ReplaceAll(err.Error(), "\n", " "), "")
	return Issue{Line: min(at+1, len(lines)), Problem: "not YAML: " + says}
}

// causes are what makes lines unreadable that people took from elsewhere.
var causes = []struct {
	in            *regexp.Regexp
	problem, next string
}{
	{regexp.MustCompile(`^ *\t\s*[^\s#]`), "the line is indented with a tab", "indent it with spaces"},
	{regexp.MustCompile("^\\s*(```|~~~)"), "the line is a Markdown code fence", "keep only the text between the fences"},
	{regexp.MustCompile(`^\s*[–—−•·*]\s`), "the line looks like a list item but does not begin with a hyphen", "begin it with: -"},
	{regexp.MustCompile("^[^#]*[" + opening + "]"), "the line has typographic quotes", `write " instead`},
	{regexp.MustCompile(`^[^#]*：`), "the line has a full-width colon", "write : and a space instead"},
	{regexp.MustCompile(`^\s*(- )?[A-Za-z]+:[^\s/:]`), "there is no space after the colon", "add one: key: value"},
}

// documents are the top nodes of a text's YAML documents that hold anything; more
// than two are not looked at.
func documents(text []byte) (out []*yaml.Node, err error) {
	for dec := yaml.NewDecoder(bytes.NewReader(text)); len(out) < 2; {
		var doc yaml.Node
		if err := dec.Decode(&doc); err == io.EOF {
			return out, nil
		} else if err != nil {
			return out, err
		}
		if len(doc.Content) > 0 && doc.Content[0].ShortTag() != "!!null" {
			out = append(out, doc.Content[0])
		}
	}
	return out, nil
}
