package edit

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/yamlnode"
)

// maxNodes limits the expansion of aliases, which may be circular.
const maxNodes = 100_000

// expanded returns a copy of a node without aliases, merge keys and repeated keys. Everything below an anchor gets that anchor too,
// because editing its text would also change the aliases. The copy is incomplete if budget ends up negative.
func expanded(n *yaml.Node, anchor string, budget *int) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	out := *n
	if out.Content = nil; out.Anchor == "" {
		out.Anchor = anchor
	}
	for _, c := range n.Content {
		if *budget--; *budget < 0 {
			return &out
		}
		out.Content = append(out.Content, expanded(c, out.Anchor, budget))
	}
	if out.Kind == yaml.MappingNode && *budget >= 0 {
		out.Content = merged(nil, out.Content)
	}
	return &out
}

// merged adds keys and their values to those of a mapping. As in Kubernetes' parser, the last one wins, even if it is from a merge key.
func merged(into, pairs []*yaml.Node) []*yaml.Node {
	for pair := range slices.Chunk(pairs, 2) {
		key, value := pair[0], pair[1]
		if key.ShortTag() == "!!merge" {
			for _, from := range slices.Backward(append([]*yaml.Node{value}, value.Content...)) {
				if from.Kind == yaml.MappingNode && (from == value || value.Kind == yaml.SequenceNode) {
					into = merged(into, from.Content)
				}
			}
		} else if old := yamlnode.Value(&yaml.Node{Kind: yaml.MappingNode, Content: into}, key.Value); old != nil {
			into[slices.Index(into, old)] = value
		} else {
			into = append(into, key, value)
		}
	}
	return into
}

// reformatted returns an equivalent document whose scalars can be edited in place: each is on one line, and none is shared.
func (d document) reformatted() (document, error) {
	var plain func(n *yaml.Node) *yaml.Node
	plain = func(n *yaml.Node) *yaml.Node {
		out := *n
		out.Anchor, out.Content, out.Style = "", nil, n.Style&^yaml.TaggedStyle
		if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 || strings.Contains(n.Value, "\n") {
			out.Style = yaml.DoubleQuotedStyle
		}
		for _, c := range n.Content {
			out.Content = append(out.Content, plain(c))
		}
		return &out
	}
	text, err := yamlnode.Marshal(&yaml.Node{Kind: yaml.DocumentNode, HeadComment: d.head, FootComment: d.foot,
		Content: []*yaml.Node{plain(d.root)}})
	if err != nil {
		return document{}, err
	}
	out, err := readDocument(string(text))
	if err != nil || !sameNodes(d.root, out.root) {
		return document{}, errScalar
	}
	return out, nil
}
