package edit

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// ReplaceScalars passes each value in a YAML or JSON document through replace, along with its path of keys and list indexes.
func ReplaceScalars(text string, replace func(path []string, value string) string) (string, error) {
	d, err := readDocument(text)
	if err != nil {
		return "", err
	}
	walk(d.root, nil, func(path []string, value string) {
		if to := replace(path, value); err == nil && to != value {
			d, err = d.set(path, to)
		}
	})
	return d.text, err
}

func walk(n *yaml.Node, path []string, visit func(path []string, value string)) {
	if n.Kind == yaml.ScalarNode {
		visit(slices.Clone(path), n.Value)
	}
	for i, c := range n.Content {
		if n.Kind == yaml.SequenceNode {
			walk(c, append(path, strconv.Itoa(i)), visit)
		} else if i%2 == 1 {
			walk(c, append(path, n.Content[i-1].Value), visit)
		}
	}
}

// set changes the value at a path, which must exist.
func (d document) set(path []string, value string) (document, error) {
	edits, err := d.setScalar(d.find(path...), value)
	if errors.Is(err, errScalar) {
		if d, err = d.reformatted(); err == nil {
			edits, err = d.setScalar(d.find(path...), value)
		}
	}
	if err == nil {
		d, err = d.edited(edits, func(root *yaml.Node) { (document{root: root}).find(path...).Value = value })
	}
	if err != nil {
		return document{}, fmt.Errorf("%s: %w", strings.Join(path, "."), err)
	}
	return d, nil
}
