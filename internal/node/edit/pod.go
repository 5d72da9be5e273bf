package edit

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/lists"
)

// Pod is an existing static pod manifest. Its settings are those of the first container, which is the only one in control plane
// manifests.
type Pod struct {
	doc    document
	binary []string
	words  []place
	flags  Flags
	other  []string
}

// place is one word of the command line: an item of command or args.
type place struct {
	list *yaml.Node
	i    int
}

func (p place) node() *yaml.Node { return p.list.Content[p.i] }

var container = []string{"spec", "containers", "0"}

// ReadPod reads a manifest.
func ReadPod(text string) (Pod, error) {
	d, err := readDocument(text)
	if err != nil {
		return Pod{}, err
	}
	p := Pod{doc: d}
	if kind := d.find("kind"); kind == nil || kind.Value != "Pod" {
		return Pod{}, errors.New("it is not a Pod manifest")
	}
	if d.find(container...) == nil {
		return Pod{}, errors.New("the pod has no container")
	}
	for _, key := range []string{"command", "args"} {
		list := d.find(append(slices.Clone(container), key)...)
		if list == nil || list.ShortTag() == "!!null" {
			continue
		}
		if list.Kind != yaml.SequenceNode {
			return Pod{}, fmt.Errorf("line %d: %s is not a list", list.Line, key)
		}
		for i, n := range list.Content {
			if n.Kind != yaml.ScalarNode {
				return Pod{}, fmt.Errorf("line %d: %s contains something other than strings", n.Line, key)
			}
			p.words = append(p.words, place{list, i})
		}
	}
	words := lists.Map(p.words, func(w place) string { return w.node().Value })
	if len(words) > 0 && !strings.HasPrefix(words[0], "-") {
		p.binary, words, p.words = words[:1], words[1:], p.words[1:]
	}
	p.flags, p.other = SplitArguments(words)
	return p, nil
}

// Text returns the text of the manifest.
func (p Pod) Text() string { return p.doc.text }

// Flags returns the flags of its command.
func (p Pod) Flags() Flags { return p.flags }

// Image returns the container's image.
func (p Pod) Image() string { return p.Scalar("spec", "containers", "0", "image") }

// Scalar returns the value at a path of keys and list indexes, or "".
func (p Pod) Scalar(path ...string) string { return p.doc.scalar(path...) }

// SetImage sets the container's image.
func (p Pod) SetImage(image string) (Pod, error) {
	return p.SetScalar(image, "spec", "containers", "0", "image")
}

// SetScalar changes the value at a path, which must exist.
func (p Pod) SetScalar(value string, path ...string) (Pod, error) {
	if p.doc.find(path...) == nil {
		return Pod{}, fmt.Errorf("the manifest has no %s", strings.Join(path, "."))
	}
	d, err := p.doc.set(path, value)
	if err != nil {
		return Pod{}, err
	}
	return ReadPod(d.text)
}

// Set gives a flag these values, one per occurrence. With no values, it removes the flag.
func (p Pod) Set(name string, values ...string) (Pod, error) {
	edits, err := setFlag(p, p.flags, name, values)
	if errors.Is(err, errScalar) {
		if p.doc, err = p.doc.reformatted(); err == nil {
			p, err = ReadPod(p.doc.text)
		}
		if err == nil {
			edits, err = setFlag(p, p.flags, name, values)
		}
	}
	if err != nil || len(edits) == 0 {
		return p, err
	}
	files, err := apply([]File{{Path: "the manifest", Text: p.doc.text}}, edits)
	if err != nil {
		return Pod{}, err
	}
	out, err := ReadPod(files[0].Text)
	if err == nil {
		err = verified(p.flags, out.flags, name, values)
	}
	if err == nil && !reflect.DeepEqual(p.rest(), out.rest()) {
		err = fmt.Errorf("--%s cannot be changed here without affecting the rest of the manifest. Change it manually", name)
	}
	if err != nil {
		return Pod{}, err
	}
	return out, nil
}

// rest returns the manifest without its flags.
func (p Pod) rest() any {
	var all map[string]any
	if p.doc.root.Decode(&all) != nil {
		return nil
	}
	if spec, is := all["spec"].(map[string]any); is {
		if list, is := spec["containers"].([]any); is && len(list) > 0 {
			if c, is := list[0].(map[string]any); is {
				c["command"], c["args"] = p.binary, p.other
			}
		}
	}
	return all
}

func (p Pod) setValue(f Flag, value string) ([]edit, error) {
	if f.separate {
		return p.doc.setScalar(p.words[f.at+1].node(), value)
	}
	n := p.words[f.at].node()
	if f.Bare {
		return p.doc.setScalar(n, n.Value+"="+value)
	}
	return p.doc.setScalar(n, strings.TrimSuffix(n.Value, f.Value)+value)
}

func (p Pod) remove(f Flag) ([]edit, error) {
	edits, err := p.doc.removeItem(p.words[f.at].list, p.words[f.at].i)
	if err == nil && f.separate {
		var more []edit
		more, err = p.doc.removeItem(p.words[f.at+1].list, p.words[f.at+1].i)
		edits = append(edits, more...)
	}
	return edits, err
}

func (p Pod) insert(preceding *Flag, name, value string) ([]edit, error) {
	if len(p.words) == 0 {
		return nil, errors.New("the container has no flags to insert it after. Add it manually")
	}
	at := p.words[len(p.words)-1]
	if preceding != nil {
		at = p.words[preceding.at]
		if preceding.separate {
			at = p.words[preceding.at+1]
		}
	}
	return p.doc.insertItem(at.list, at.i, "--"+name+"="+value)
}

// edited applies edits, and verifies the result against the same change to the parsed value.
func (d document) edited(edits []edit, change func(root *yaml.Node)) (document, error) {
	if len(edits) == 0 {
		return d, nil
	}
	files, err := apply([]File{{Path: "the document", Text: d.text}}, edits)
	if err != nil {
		return document{}, err
	}
	out, err := readDocument(files[0].Text)
	if err != nil {
		return document{}, err
	}
	want, err := readDocument(d.text)
	if err != nil {
		return document{}, err
	}
	change(want.root)
	if !sameNodes(want.root, out.root) {
		return document{}, errors.New("it cannot be changed here without affecting something else. Change it manually")
	}
	return out, nil
}

// sameNodes compares two documents, ignoring quoting.
func sameNodes(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, sameNodes) &&
		(a.Kind != yaml.ScalarNode || a.ShortTag() == b.ShortTag())
}
