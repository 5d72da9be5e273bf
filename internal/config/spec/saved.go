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

// text normalizes a saved or pasted file for the YAML parser. If data is not text, it records an error and reports false.
func (r *report) text(data []byte) (text []byte, ok bool) {
	data = localfile.Text(data)
	if i, bad := notText(data); bad {
		r.misread(i)
		return nil, false
	}
	r.warnInvisible(data)
	return asTyped(data), true
}

// Manifest normalizes a file of Kubernetes objects for their decoder, which recognizes a document separator only in UTF-8 and after a
// line feed. It repairs copy-and-paste damage only if the file is otherwise invalid YAML, because values may contain any character on
// purpose.
func Manifest(name string, data []byte) ([]byte, error) {
	text := localfile.Text(data)
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	if _, err := documents(text); err == nil || bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) { // JSON has no document separators
		return text, nil
	}
	text = asTyped(text)
	if _, err := documents(text); err != nil {
		if i := syntaxIssue(text, err); i.Next != "" { // otherwise, leave the error to the decoder
			return nil, fmt.Errorf("%s:%d: %s; %s", name, i.Line, i.Problem, i.Next)
		}
	}
	return text, nil
}

// asTyped undoes what browsers and chat applications do to text: it replaces special spaces, removes invisible characters, and comments
// out Markdown code fences. Line numbers do not change.
func asTyped(text []byte) []byte {
	text = bytes.Map(func(r rune) rune {
		switch {
		case r < utf8Only:
			return r
		case unicode.Is(unicode.Zs, r):
			return ' '
		case unicode.Is(unicode.Cf, r): // such as zero-width spaces and the byte order mark
			return -1
		}
		return r
	}, text)
	if m := fenced.FindSubmatchIndex(text); m != nil {
		text[m[2]], text[m[4]] = '#', '#' // turn the fences into comments
	}
	return text
}

const utf8Only = 0x80 // the first non-ASCII code point

// fenced matches text in a Markdown code block, and captures the first character of each fence.
var fenced = regexp.MustCompile("(?s)^\\s*(`)``[^\\n]*\\n(?:.*\\n)?[ \\t]*(`)``[ \\t\\r]*(?:\\n|$)")

var yamlLine = regexp.MustCompile(`^yaml: (?:line \d+: )?`)

// syntaxIssue describes where and why text is not valid YAML. The parser often gives the line of the enclosing block, so this searches
// for the first line at which the text fails with the same error.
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
	message := yamlLine.ReplaceAllString(strings.ReplaceAll(err.Error(), "\n", " "), "")
	return Issue{Line: min(at+1, len(lines)), Problem: "not YAML: " + message}
}

// causes are common reasons for syntax errors in pasted text.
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

// documents returns the root nodes of the first two non-empty YAML documents in text.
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
