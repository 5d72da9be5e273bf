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

// tree normalizes a parse tree: it expands aliases and merge keys, and treats typographic quotes as quotes.
type tree struct {
	size  map[*yaml.Node]int // the size of each subtree, with aliases expanded
	wrong *Issue             // the first error
	warn  func(Issue)        // called for typographic quotes; may be nil
}

// plain returns the normalized tree of text, or an issue if its aliases cannot be expanded.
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

// mostWritten is roughly the tree size of a file of MaxFile bytes without aliases.
const mostWritten = 2 * MaxFile

// plain normalizes a node in place. An anchor precedes its aliases, so an alias refers either to a node that is already normalized, or to
// one that contains the alias, which is a cycle.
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
		size = min(size+t.size[c], mostWritten+1) // the size of an alias bomb would overflow
	}
	t.size[n] = size
	return n
}

// merged returns a mapping's pairs with its merge keys (<<) expanded. The mapping's own keys take precedence, then those that were merged
// first.
func merged(pairs []*yaml.Node) []*yaml.Node {
	var out, from []*yaml.Node
	own := map[string]bool{}
	for i := 0; i+1 < len(pairs); i += 2 {
		switch key, value := pairs[i], pairs[i+1]; {
		case key.ShortTag() == "!!merge" && value.Kind == yaml.MappingNode:
			from = append(from, value)
		case key.ShortTag() == "!!merge" && value.Kind == yaml.SequenceNode && !slices.ContainsFunc(value.Content, noMapping):
			from = append(from, value.Content...)
		default: // the decoder reports an invalid merge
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

// The typographic quotes that word processors and chat applications substitute for " and '.
const opening, closing = "“”„‟«»‘’‚", "“”‟«»‘’"

// unquote treats typographic quotes around a scalar as straight quotes.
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

// joined joins a list of scalars into one string, for a key that accepts either form.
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
