package spec

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// tree makes a parsed file plain: what an alias or a merge key stands for is in its
// place, and typographic quotes are quotes.
type tree struct {
	size  map[*yaml.Node]int // of what lies below a node, aliases written out
	wrong *Issue             // the first mistake
	warn  func(Issue)        // of typographic quotes; may be nil
}

// plain is the tree of a text without aliases, or why it cannot be had.
func plain(top *yaml.Node, text []byte, warn func(Issue)) (*yaml.Node, *Issue) {
	if !bytes.ContainsAny(text, "&"+opening) && !bytes.Contains(text, []byte("<<")) {
		return top, nil
	}
	t := tree{size: map[*yaml.Node]int{}, warn: warn}
	top = t.plain(top)
	if t.wrong == nil && t.size[top] > mostWritten {
		t.wrong = &Issue{Line: top.Line, Column: top.Column, Problem: fmt.Sprintf("with its aliases expanded, the file exceeds the limit "+
			"of %d MiB", MaxFile>>20)}
	}
	return top, t.wrong
}

// mostWritten is about what a file of MaxFile without aliases comes to.
const mostWritten = 2 * MaxFile

// plain changes a node in place. An anchor stands before its aliases, so that what
// an alias leads to is plain already; or it is around the alias, without an end.
func (t *tree) plain(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		if t.size[n.Alias] == 0 && t.wrong == nil {
			t.wrong = &Issue{Line: n.Line, Column: n.Column, Problem: "the alias *" + n.Value + " refers to a value that contains it",
				Next: "write the value out"}
		}
		return n.Alias
	}
	if unquote(n) && t.warn != nil {
		t.warn(Issue{Line: n.Line, Column: n.Column, Problem: "typographic quotes were read as straight quotes",
			Next: "write " + strconv.Quote(clip(n.Value))})
	}
	for i, c := range n.Content {
		n.Content[i] = t.plain(c)
	}
	if n.Kind == yaml.MappingNode {
		n.Content = merged(n.Content)
	}
	size := len(n.Value) + 2
	for _, c := range n.Content {
		size = min(size+t.size[c], mostWritten+1) // a bomb's size does not fit into a number
	}
	t.size[n] = size
	return n
}

// merged are the pairs of a mapping with those that its merge keys (<<) bring. Its
// own count more, then those of the first.
func merged(pairs []*yaml.Node) []*yaml.Node {
	var out, from []*yaml.Node
	own := map[string]bool{}
	for i := 0; i+1 < len(pairs); i += 2 {
		switch key, value := pairs[i], pairs[i+1]; {
		case key.ShortTag() == "!!merge" && value.Kind == yaml.MappingNode:
			from = append(from, value)
		case key.ShortTag() == "!!merge" && value.Kind == yaml.SequenceNode && !slices.ContainsFunc(value.Content, noMapping):
			from = append(from, value.Content...)
		default: // mistakes are the decoder's to tell
			own[key.Value] = true
			out = append(out, key, value)
		}
	}
	if from == nil {
		return pairs
	}
	for _, f := range from {
		for i := 0; i+1 < len(f.Content); i += 2 {
			if key := f.Content[i]; !own[key.Value] {
				own[key.Value] = true
				out = append(out, key, f.Content[i+1])
			}
		}
	}
	return out
}

func noMapping(n *yaml.Node) bool { return n.Kind != yaml.MappingNode }

// Typographic quotes, as word processors and chat programs make them of " and '.
const opening, closing = "“”„‟«»‘’‚", "“”‟«»‘’"

// unquote takes typographic quotes around a value for what they were typed as.
func unquote(n *yaml.Node) (changed bool) {
	if n.Kind != yaml.ScalarNode || n.Style != 0 || len(n.Value) < 2 {
		return false
	}
	first, a := utf8.DecodeRuneInString(n.Value)
	last, b := utf8.DecodeLastRuneInString(n.Value)
	if strings.ContainsRune(opening, first) && strings.ContainsRune(closing, last) && a+b <= len(n.Value) {
		n.Value, n.Tag, n.Style = n.Value[a:len(n.Value)-b], "!!str", yaml.DoubleQuotedStyle
	}
	return n.Style != 0
}

// joined is a list of words as one text, for a key that takes either.
func joined(n *yaml.Node, by string) *yaml.Node {
	if by == "" || n.Kind != yaml.SequenceNode {
		return n
	}
	var words []string
	for _, c := range n.Content {
		if words = append(words, c.Value); c.Kind != yaml.ScalarNode {
			return n
		}
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: strings.Join(words, by), Line: n.Line, Column: n.Column}
}
