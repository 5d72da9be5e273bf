package spec

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// This file prevents values in the cluster file from being silently replaced.

// replaced reports a value that released versions of quorate replace with another. Such files still load, with a warning that says what
// is used; only strict mode rejects them.
func (r *report) replaced(i Issue, effect string) {
	if r.strict {
		r.note(i)
		r.unread[i.Path] = true
		return
	}
	i.Problem += effect
	r.warnings = append(r.warnings, Warning{Misread, r.placed(i)})
}

// unlimitedAtZero are the numbers for which 0 means the same as an absent key.
var unlimitedAtZero = []string{"serverMaxConnections", "serverMaxQueue"}

// explicitZero reports a 0 or "" that would be taken for an absent key, and so be replaced with a default.
func (d *decoder) explicitZero(n *yaml.Node, f field, v reflect.Value, path string) {
	if !d.forgiving || n.Kind != yaml.ScalarNode || n.ShortTag() == "!!null" || !v.IsZero() || !f.optional {
		return
	}
	d.empty[path] = true
	usual, next := f.Tag.Get("default"), "remove the key to use the default"
	if usual != "" {
		next += ", " + usual
	}
	if v.Kind() == reflect.String && usual != "" || v.CanInt() && !slices.Contains(unlimitedAtZero, f.key) {
		d.replaced(Issue{Path: path, Problem: shown(n.Value) + " is not a valid value", Next: "choose another, or " + next}, ", and is ignored")
	}
}

// validateEmptyOverrides reports an empty value in a host's ssh section that would be replaced with the one in spec.ssh.
func validateEmptyOverrides(r *report, path string, all SSH) {
	for _, f := range fieldsOf(reflect.TypeOf(all)) {
		here := child(path, f.key)
		if r.empty[here] && !reflect.ValueOf(all).FieldByIndex(f.index).IsZero() {
			r.replaced(Issue{Path: here, Problem: "an empty value does not override spec.ssh." + f.key,
				Next: "remove it, or move spec.ssh." + f.key + " to the hosts that need it"}, "")
		}
	}
}

// octalNumber reports a number with a leading zero in a component's configuration, which YAML would read as octal.
// In a patch it may be a file mode.
func (d *decoder) octalNumber(n *yaml.Node, path string) {
	if value, err := strconv.ParseInt(n.Value, 0, 64); d.forgiving && err == nil && octal.MatchString(n.Value) {
		d.replaced(Issue{Path: path, Problem: n.Value + " is an octal number in YAML, which is " + strconv.FormatInt(value, 10),
			Next: "remove the leading zero"}, "")
	}
}

// strayQuote rejects a value that has a typographic quote at only one end, as when a comma has split it. A final apostrophe does not
// count.
func (d *decoder) strayQuote(n *yaml.Node, path string) {
	first, _ := utf8.DecodeRuneInString(n.Value)
	last, _ := utf8.DecodeLastRuneInString(n.Value)
	isQuote := func(r rune) bool { return strings.ContainsRune(opening, r) }
	single := strings.IndexFunc(n.Value, isQuote) == strings.LastIndexFunc(n.Value, isQuote)
	if d.forgiving && n.Style == 0 && single && (isQuote(first) || isQuote(last) && last != '’') {
		d.misread(Issue{Path: path, Problem: shown(n.Value) + " has an unmatched typographic quote", Next: `use straight quotes (")`})
	}
}

// warnInvisible warns of the first character outside a comment that asTyped replaces or removes.
func (r *report) warnInvisible(text []byte) {
	offset := 0
	for line := range bytes.Lines(text) {
		code, _, _ := bytes.Cut(line, []byte("# "))
		if at := bytes.IndexFunc(code, func(c rune) bool { return c >= utf8Only && unicode.In(c, unicode.Zs, unicode.Cf) }); at >= 0 {
			c, _ := utf8.DecodeRune(code[at:])
			i := placeOf(text, offset+at, fmt.Sprintf("special spaces were read as plain spaces, and invisible characters were ignored, "+
				"starting with this %U", c), "")
			i.Next = "retype it, or write it as an escape in double quotes if it is meant"
			r.warnings = append(r.warnings, Warning{Misread, r.placed(i)})
			return
		}
		offset += len(line)
	}
}
