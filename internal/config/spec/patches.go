package spec

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
)

// The patch targets that are not static pods.
const (
	PatchKubelet = "kubeletconfiguration"
	PatchCoreDNS = "corednsdeployment"
)

// Patch is a kubeadm patch. Its file name determines its target and type (cmd/kubeadm/app/util/patches).
type Patch struct {
	Name    string
	Target  string // the component, PatchKubelet or PatchCoreDNS
	Type    string // strategic, merge or json
	Content []byte
}

// maxPatch is the maximum size of a patch, in bytes.
const maxPatch = 1 << 20

// KubeadmPods are the static pods that kubeadm writes.
var KubeadmPods = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}

var (
	patchTargets = append(slices.Clone(KubeadmPods), PatchKubelet, PatchCoreDNS)
	patchTypes   = []string{"strategic", "merge", "json"}
	patchName    = regexp.MustCompile(`^(` + strings.Join(patchTargets, "|") + `)([^.+\s/]*)(?:\+([a-z]*))?\.(yaml|json)$`)
)

// LoadPatches reads and validates the patches in a directory. The error is an *Invalid that lists all issues with their positions.
func LoadPatches(dir string) ([]Patch, error) {
	if dir == "" {
		return nil, nil
	}
	r := newReport("")
	out := readPatches(r, dir)
	return out, r.err()
}

func readPatches(r *report, dir string) (out []Patch) {
	const key = "spec.patchesFolder"
	entries, err := os.ReadDir(dir)
	if err != nil {
		why, _ := errors.AsType[*os.PathError](err)
		r.bad(key, "a directory of patches", "%s cannot be read: %v", shown(dir), why.Err)
		return nil
	}
	for _, e := range entries { // sorted by name, as kubeadm applies them
		name := e.Name()
		if strings.HasPrefix(name, ".") || e.IsDir() {
			continue
		}
		file := filepath.Join(dir, name)
		of := newReport(file)
		if p, ok := nameOf(of, name); ok {
			if p.Content, err = localfile.Read(file, maxPatch); err != nil {
				of.bad("", "a patch", "%v", err)
			} else if p.Content, ok = of.text(p.Content); ok {
				validatePatch(of, p)
				out = append(out, p)
			}
		}
		r.issues = append(r.issues, of.issues...)
	}
	if len(out) == 0 && len(r.issues) == 0 {
		r.bad(key, "files such as kube-apiserver0+merge.yaml", "%s contains no patches", shown(dir))
	}
	return out
}

func nameOf(r *report, name string) (Patch, bool) {
	const like = "target[suffix][+strategic|+merge|+json].yaml or .json"
	m := patchName.FindStringSubmatch(name)
	if m == nil {
		stem, _, _ := strings.Cut(name, ".")
		stem = strings.TrimRight(strings.SplitN(stem, "+", 2)[0], "0123456789")
		r.bad("", like+", where target is one of "+oneOf(patchTargets),
			"the file name does not match a patch target%s", didYouMean(stem, patchTargets))
		return Patch{}, false
	}
	p := Patch{Name: name, Target: m[1], Type: m[3]}
	switch {
	case p.Type == "" && strings.Contains(name, "+"), p.Type != "" && !slices.Contains(patchTypes, p.Type):
		r.bad("", oneOf(patchTypes)+" after +", "unknown patch type %s", shown(p.Type))
		return p, false
	case strings.HasPrefix(m[2], "~quorate"):
		r.bad("", "another suffix", "the suffix is reserved for quorate")
		return p, false
	}
	p.Type = cmp.Or(p.Type, patchTypes[0])
	return p, true
}

// validatePatch checks each document of a patch against the type of its target.
func validatePatch(r *report, p Patch) {
	dec := yaml.NewDecoder(bytes.NewReader(p.Content))
	for n := 0; ; n++ {
		var doc yaml.Node
		err := dec.Decode(&doc)
		switch {
		case err == io.EOF && n == 0, err == nil && (len(doc.Content) == 0 || doc.Content[0].ShortTag() == "!!null"):
			r.misread(Issue{Problem: "the patch is empty", Next: "remove the file"})
			return
		case err == io.EOF:
			return
		case err != nil:
			r.misread(syntaxIssue(p.Content, err))
			return
		}
		top, wrong := plain(doc.Content[0], p.Content, nil)
		if wrong != nil {
			r.misread(*wrong)
			return
		}
		d := &decoder{report: r, root: p.of()}
		d.mark("", top)
		if p.Type == "json" {
			validateOperations(d, top, p)
			continue
		}
		if p.Target != PatchKubelet { // it has no lists that are merged
			withoutDirectives(top)
		}
		patched := reflect.New(p.of())
		d.value(top, patched.Elem(), "")
		p.validate(r, top, patched.Interface())
	}
}

// withoutDirectives removes strategic merge directives such as $patch and $retainKeys, which are not fields of the target.
func withoutDirectives(n *yaml.Node) {
	if n.Kind == yaml.MappingNode {
		var kept []*yaml.Node
		for i := 0; i+1 < len(n.Content); i += 2 {
			if !strings.HasPrefix(n.Content[i].Value, "$") {
				kept = append(kept, n.Content[i], n.Content[i+1])
			}
		}
		n.Content = kept
	}
	for _, c := range n.Content {
		withoutDirectives(c)
	}
}

const notPatched = "quorate compares it with the file"

func validatePatchedPod(r *report, p Patch, pod *corev1.Pod) {
	if pod.Name != "" && pod.Name != p.Target || pod.Namespace != "" && pod.Namespace != "kube-system" {
		r.note(Issue{Path: "metadata", Problem: "kubeadm manages the name and namespace of a static pod", Next: "remove them"})
	}
	if p.Type == "merge" && len(pod.Spec.Containers) > 0 {
		r.bad("spec.containers", "a strategic or a json patch", "a merge patch replaces the whole list")
	}
	for i, c := range pod.Spec.Containers {
		at := item("spec.containers", i)
		if c.Name == "" {
			r.bad(at+".name", p.Target, "missing: a strategic patch identifies the container by name")
		}
		if c.Name != p.Target {
			continue
		}
		if len(c.Command)+len(c.Args) > 0 {
			r.note(Issue{Path: at, Problem: "the command cannot be patched: " + notPatched, Next: "use spec.components." + p.Target + ".extraArgs"})
		}
		if c.Image != "" {
			r.note(Issue{Path: at + ".image", Problem: "the image cannot be patched: " + notPatched,
				Next: "use spec.kubernetes.version or spec.artifacts.versions"})
		}
		for j, e := range c.Env {
			if why := ownEnv(p.Target, e.Name); why != "" {
				r.note(Issue{Path: item(at+".env", j) + ".name", Problem: why, Next: "remove it"})
			}
		}
	}
}

// operation is one operation of a JSON patch (RFC 6902).
type operation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	From  string `json:"from,omitempty"`
	Value any    `json:"value,omitempty"`
}

var operations = []string{"add", "remove", "replace", "move", "copy", "test"}

func validateOperations(d *decoder, top *yaml.Node, p Patch) {
	var list []operation
	d.root = reflect.TypeFor[operation]()
	d.value(top, reflect.ValueOf(&list).Elem(), "")
	for i, o := range list {
		at := item("", i)
		if !slices.Contains(operations, o.Op) {
			d.bad(at+".op", oneOf(operations), "unknown operation %s", shown(o.Op))
		}
		validatePointer(d.report, at+".path", o.Path, p)
		if o.Op == "move" || o.Op == "copy" {
			validatePointer(d.report, at+".from", o.From, p)
		}
	}
}

// validatePointer checks a JSON pointer against the type of the patch's target.
func validatePointer(r *report, at, pointer string, p Patch) {
	if !strings.HasPrefix(pointer, "/") {
		r.bad(at, "a path such as /spec/hostNetwork", "%s is not valid", shown(pointer))
		return
	}
	words := strings.Split(pointer[1:], "/")
	t := p.of()
	for i, word := range words {
		word = strings.NewReplacer("~1", "/", "~0", "~").Replace(word)
		for t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		switch {
		case decodesItself(t) || t.Kind() == reflect.Interface:
			return
		case t.Kind() == reflect.Struct:
			fields := fieldsOf(t)
			n := slices.IndexFunc(fields, func(f field) bool { return f.key == word })
			if n < 0 {
				keys := lists.Map(fields, func(f field) string { return f.key })
				r.bad(at, "a field of "+t.Name(), "/%s is not a field%s", strings.Join(words[:i+1], "/"), didYouMean(word, keys))
				return
			}
			t = fields[n].Type
		case t.Kind() == reflect.Slice:
			if _, err := strconv.ParseUint(word, 10, 31); err != nil && word != "-" {
				r.bad(at, "a number or -", "%s is not a list index", shown(word))
				return
			}
			t = t.Elem()
		case t.Kind() == reflect.Map:
			t = t.Elem()
		default:
			r.bad(at, "a path that ends there", "/%s has no nested fields", strings.Join(words[:i], "/"))
			return
		}
	}
	if !slices.Contains(KubeadmPods, p.Target) {
		p.validatePointed(r, at, words)
		return
	}
	whole := len(words) < 3 || len(words) == 3 && words[2] != "-"
	compared := []string{"command", "args", "image", "name"}
	if strings.HasPrefix(pointer, "/spec/containers") && (whole || len(words) > 3 && slices.Contains(compared, words[3])) {
		r.note(Issue{Path: at, Problem: "the command, image and name of a container cannot be patched: " + notPatched,
			Next: "use spec.components and spec.artifacts.versions"})
	}
}
