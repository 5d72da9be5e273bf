package edit

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/yamlnode"
)

// document is a YAML or JSON document whose scalars are edited in place.
type document struct {
	text string
	root *yaml.Node // with its aliases expanded

	head, foot string // the comments around it
}

func readDocument(text string) (document, error) {
	var n yaml.Node
	d := yaml.NewDecoder(strings.NewReader(text))
	if err := d.Decode(&n); err != nil {
		return document{}, fmt.Errorf("it is not valid YAML: %w", err)
	}
	for next := new(yaml.Node); d.Decode(next) == nil; {
		if len(next.Content) > 0 && next.Content[0].ShortTag() != "!!null" {
			return document{}, errors.New("it has several documents; expected one")
		}
	}
	if n.Kind != yaml.DocumentNode || len(n.Content) != 1 || n.Content[0].Kind != yaml.MappingNode {
		return document{}, errors.New("expected a mapping")
	}
	budget := maxNodes
	root := expanded(n.Content[0], "", &budget)
	if budget < 0 {
		return document{}, errors.New("it is too large, or an anchor contains itself")
	}
	return document{text: text, root: root, head: n.HeadComment, foot: n.FootComment}, nil
}

// find follows a path of keys and list indexes.
func (d document) find(path ...string) *yaml.Node {
	n := d.root
	for _, p := range path {
		if n != nil && n.Kind == yaml.SequenceNode {
			i, err := strconv.Atoi(p)
			if err != nil || i < 0 || i >= len(n.Content) {
				return nil
			}
			n = n.Content[i]
			continue
		}
		n = yamlnode.Value(n, p)
	}
	return n
}

// scalar returns the value at a path, or "".
func (d document) scalar(path ...string) string {
	if n := d.find(path...); n != nil && n.Kind == yaml.ScalarNode && n.ShortTag() != "!!null" {
		return n.Value
	}
	return ""
}

// offset returns the byte offset of a node. The parser's columns count characters, not bytes.
func (d document) offset(n *yaml.Node) int {
	at := len(d.text) - len(strings.TrimPrefix(d.text, byteOrderMark))
	for range n.Line - 1 {
		i := strings.IndexByte(d.text[at:], '\n')
		if i < 0 {
			return len(d.text)
		}
		at += i + 1
	}
	for range n.Column - 1 {
		if at >= len(d.text) {
			return len(d.text)
		}
		_, size := utf8.DecodeRuneInString(d.text[at:])
		at += size
	}
	return at
}

var errScalar = errors.New("it spans several lines or has an anchor or tag, so quorate cannot edit it in place. Change it manually")

// span returns a scalar's location, including its quotes.
func (d document) span(n *yaml.Node) (from, to int, err error) {
	from = d.offset(n)
	if n.Kind != yaml.ScalarNode || n.Anchor != "" || n.Style&yaml.TaggedStyle != 0 || from >= len(d.text) {
		return 0, 0, errScalar
	}
	rest := d.text[from:]
	switch {
	case n.Style&yaml.SingleQuotedStyle != 0:
		if m := singleQuoted.FindString(rest); m != "" {
			return from, from + len(m), nil
		}
	case n.Style&yaml.DoubleQuotedStyle != 0:
		if m := doubleQuoted.FindString(rest); m != "" {
			return from, from + len(m), nil
		}
	case n.Style == 0 && n.Value != "" && strings.HasPrefix(rest, n.Value):
		return from, from + len(n.Value), nil
	}
	return 0, 0, errScalar
}

var (
	singleQuoted = regexp.MustCompile(`^'(?:[^'\n]|'')*'`)
	doubleQuoted = regexp.MustCompile(`^"(?:[^"\\\n]|\\.)*"`)
	// plainScalar matches values that may be written without quotes.
	plainScalar = regexp.MustCompile(`^[A-Za-z0-9_./:=+@,\[\]-]+$`)
)

// inFlow reports whether a node is inside brackets or braces.
func inFlow(root, n *yaml.Node, flow bool) bool {
	if root == n {
		return flow
	}
	return slices.ContainsFunc(root.Content, func(c *yaml.Node) bool { return inFlow(c, n, flow || root.Style&yaml.FlowStyle != 0) })
}

// written formats a value in the style of the scalar that it replaces.
func written(old, value string, flow bool) string {
	if old != "" && old[0] == '\'' {
		return "'" + strings.ReplaceAll(value, "'", "''") + "'"
	}
	if (old == "" || old[0] != '"') && plainScalar.MatchString(value) {
		var n yaml.Node
		text := "- " + value
		if flow {
			text = "[" + value + "]"
		}
		if yaml.Unmarshal([]byte(text), &n) == nil && len(n.Content) == 1 && len(n.Content[0].Content) == 1 {
			if item := n.Content[0].Content[0]; item.Value == value && item.ShortTag() == "!!str" {
				return value
			}
		}
	}
	return strconv.Quote(value) // Go and YAML quote printable text in the same way
}

// printable returns an error unless every scalar style can hold the value on one line.
func printable(value string) error {
	if strings.ContainsFunc(value, func(r rune) bool { return r == utf8.RuneError || !strconv.IsPrint(r) }) {
		return errors.New("cannot write a value that contains control characters")
	}
	return nil
}

// setScalar returns the edit that changes a scalar's value.
func (d document) setScalar(n *yaml.Node, value string) ([]edit, error) {
	if err := printable(value); err != nil || n.Kind == yaml.ScalarNode && n.Value == value {
		return nil, err
	}
	from, to, err := d.span(n)
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", n.Line, err)
	}
	if _, number := strconv.Atoi(value); number == nil && n.ShortTag() == "!!int" {
		return []edit{{0, from, to, value}}, nil
	}
	return []edit{{0, from, to, written(d.text[from:to], value, inFlow(d.root, n, false))}}, nil
}

// removeItem removes an item from a sequence.
func (d document) removeItem(list *yaml.Node, i int) ([]edit, error) {
	from, to, err := d.span(list.Content[i])
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", list.Content[i].Line, err)
	}
	switch {
	case list.Style&yaml.FlowStyle == 0:
		dash := strings.TrimRight(d.text[lineStart(d.text, from):from], " \t")
		if strings.TrimSpace(dash) != "-" || len(list.Content) == 1 {
			return nil, fmt.Errorf("line %d: it is not on its own line. Remove it manually", list.Content[i].Line)
		}
		return []edit{removeLine(0, d.text, lineStart(d.text, from)+len(dash)-1, to)}, nil
	case i > 0:
		_, before, err := d.span(list.Content[i-1])
		return []edit{{0, before, to, ""}}, err
	case len(list.Content) > 1:
		to, _, err = d.span(list.Content[1])
	}
	return []edit{{0, from, to, ""}}, err
}

// insertItem adds an item after another in a sequence, in the same style.
func (d document) insertItem(list *yaml.Node, preceding int, value string) ([]edit, error) {
	if err := printable(value); err != nil {
		return nil, err
	}
	from, to, err := d.span(list.Content[preceding])
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", list.Content[preceding].Line, err)
	}
	item := written(d.text[from:to], value, inFlow(d.root, list.Content[preceding], false))
	if list.Style&yaml.FlowStyle != 0 {
		return []edit{{0, to, to, ", " + item}}, nil
	}
	start := lineStart(d.text, from)
	if strings.TrimSpace(d.text[start:from]) != "-" {
		return nil, fmt.Errorf("line %d: the item before it is not on its own line. Add it manually", list.Content[preceding].Line)
	}
	end := lineEnd(d.text, to)
	return []edit{{0, end, end, "\n" + d.text[start:from] + item}}, nil
}

// insertKey adds a key with a scalar to a mapping, after another key.
func (d document) insertKey(in *yaml.Node, key, preceding, to string) ([]edit, error) {
	n := yamlnode.Value(in, preceding)
	if n == nil {
		return nil, fmt.Errorf("there is neither %s nor %s", key, preceding)
	}
	from, end, err := d.span(n)
	if err != nil || in.Style&yaml.FlowStyle != 0 || strings.TrimSpace(d.text[lineStart(d.text, from):from]) != preceding+":" {
		return nil, fmt.Errorf("%s cannot be added after %s here. Add it manually", key, preceding)
	}
	end = lineEnd(d.text, end)
	return []edit{{0, end, end, "\n" + indentOf(d.text, from) + key + ": " + written("", to, false)}}, printable(to)
}
