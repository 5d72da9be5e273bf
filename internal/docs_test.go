package internal_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

var update = flag.Bool("update", false, "regenerate the sample output and the tables in the documentation")

// Markers for the generated parts of a page:
//
//	<!-- golden FILE 2-5 9 12- -->  the code block below contains these lines of a golden file, with … for omitted lines.
//	                                It may start with the command ("$ …").
//	<!-- golden FILE settings -->   the code block contains a YAML file without its comments and blank lines.
//	<!-- keys spec.pki … -->        the table below lists all keys of the cluster file under these paths.
//	<!-- refusals -->               the table below lists what each kind of cluster does not support.
var (
	goldenPart   = regexp.MustCompile("(?s)(<!-- golden (\\S+) ([\\d -]+|settings) -->\n```[a-z]*\n(?:\\$ [^\n]*\n)?)(.*?)```\n")
	keysPart     = regexp.MustCompile(`(<!-- keys ([^>]+) -->\n)((?:\|[^\n]*\n)*)`)
	refusalsPart = regexp.MustCompile(`(<!-- refusals -->\n)(?:\|[^\n]*\n)*`)

	commentOrBlank = regexp.MustCompile(`^\s*(#|$)`)
)

func pages(t *testing.T) map[string]string {
	t.Helper()
	files, _ := filepath.Glob("../docs/*.md")
	top, _ := filepath.Glob("../*.md")
	tests, _ := filepath.Glob("../test/*/README.md")
	all := map[string]string{}
	for _, f := range slices.Concat(files, top, tests) {
		text := testenv.ReadFile(t, f)
		all[f] = string(text)
	}
	return all
}

// TestPagesAreUpToDate checks that sample output matches the golden files, and that the generated tables match the source.
func TestPagesAreUpToDate(t *testing.T) {
	keys, shown := schemaKeys(t), map[string]int{}
	for page, is := range pages(t) {
		want := goldenPart.ReplaceAllStringFunc(is, func(part string) string {
			m := goldenPart.FindStringSubmatch(part)
			text, err := os.ReadFile("../" + m[2])
			if err != nil {
				t.Error(err)
			}
			return m[1] + choose(t, strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"), m[3]) + "```\n"
		})
		want = keysPart.ReplaceAllStringFunc(want, func(part string) string {
			m := keysPart.FindStringSubmatch(part)
			return m[1] + keyTable(keys, strings.Fields(m[2]), shown)
		})
		want = refusalsPart.ReplaceAllString(want, "${1}"+refusalTable())
		if page == "../docs/limits.md" && !refusalsPart.MatchString(is) {
			t.Errorf("%s has no <!-- refusals --> table", page)
		}
		if *update && want != is {
			testenv.WriteFile(t, page, want, 0o644)
		} else if want != is {
			t.Errorf("%s is out of date: run go test ./internal -run TestPages -update, and review the diff", page)
		}
	}
	for key := range keys {
		if shown[key] != 1 {
			t.Errorf("the key %s is in %d tables of docs/cluster-file.md, want 1", key, shown[key])
		}
	}
}

// refusalTable renders feature.Table and feature.ByVersion.
func refusalTable() string {
	out := "| Cluster or host | Not supported |\n|---|---|\n"
	row := func(name string, refuses map[feature.Feature]model.Problem) {
		var names []string
		for f := range refuses {
			names = append(names, string(f))
		}
		slices.Sort(names)
		list := strings.Join(names, "; ")
		out += fmt.Sprintf("| %s | %s |\n", name, strings.ToUpper(list[:1])+list[1:])
	}
	for _, kind := range feature.Table {
		row(kind.Name, kind.Refuses)
	}
	for _, versions := range feature.ByVersion {
		row(versions.Name, versions.Refuses)
	}
	return out
}

// choose returns the lines in a list of ranges such as "2-5 9 12-", counted from 1.
func choose(t *testing.T, lines []string, ranges string) string {
	if ranges == "settings" {
		return strings.Join(slices.DeleteFunc(lines, commentOrBlank.MatchString), "\n") + "\n"
	}
	var out strings.Builder
	last := 0
	for _, r := range strings.Fields(ranges) {
		first, end, isRange := strings.Cut(r, "-")
		from, _ := strconv.Atoi(first)
		to := from
		if isRange {
			if to, _ = strconv.Atoi(end); end == "" {
				to = len(lines)
			}
		}
		if from < 1 || to > len(lines) || to < from {
			t.Errorf("lines %s are out of range: the file has %d", r, len(lines))
			continue
		}
		if last > 0 && from > last+1 {
			out.WriteString("…\n")
		}
		out.WriteString(strings.Join(lines[from-1:to], "\n") + "\n")
		last = to
	}
	return out.String()
}

// schema describes one key in docs/cluster.schema.json, which internal/config/spec generates.
type schema struct {
	Type, Description    string
	Default              any
	Enum                 []string
	Required             []string
	Properties           map[string]schema
	Items                *schema
	OneOf                []schema
	PropertyNames        *schema
	AdditionalProperties json.RawMessage
	required             bool
}

// schemaKeys returns all leaf keys by path.
func schemaKeys(t *testing.T) map[string]schema {
	text, err := os.ReadFile("../docs/cluster.schema.json")
	var top schema
	if err == nil {
		err = json.Unmarshal(text, &top)
	}
	if err != nil {
		t.Fatal(err)
	}
	keys := map[string]schema{}
	var walk func(string, schema)
	walk = func(path string, s schema) {
		below := s
		if s.Items != nil && s.Items.Properties != nil {
			below, path = *s.Items, path+"[]"
		} else if each := s.each(); each != nil && each.Properties != nil {
			below, path = *each, path+".NAME"
		}
		if path == "spec.hosts[].ssh" || below.Properties == nil { // a host's ssh has the keys of spec.ssh
			keys[path] = s
			return
		}
		for name, p := range below.Properties {
			p.required = slices.Contains(below.Required, name)
			walk(strings.TrimPrefix(path+"."+name, "."), p)
		}
	}
	walk("", top)
	return keys
}

// each returns the schema of a map's values.
func (s schema) each() *schema {
	var each schema
	if len(s.AdditionalProperties) == 0 || json.Unmarshal(s.AdditionalProperties, &each) != nil {
		return nil
	}
	return &each
}

// kind describes the values that a key accepts.
func (s schema) kind() string {
	switch {
	case s.Enum != nil:
		return "`" + strings.Join(s.Enum, "`, `") + "`"
	case s.Items != nil:
		return "list of " + s.Items.kind()
	case s.OneOf != nil && s.OneOf[0].Type == "integer":
		return "integer or percentage"
	case s.OneOf != nil:
		return "string or list"
	case s.Type == "object" && s.PropertyNames != nil:
		return "map with keys `" + strings.Join(s.PropertyNames.Enum, "`, `") + "`"
	case s.Type == "object":
		return "map"
	}
	return s.Type
}

// first is a sort key that puts required keys first.
func (s schema) first() string { return strconv.FormatBool(s.required) }

func parent(path string) string { return path[:max(0, strings.LastIndex(path, "."))] }

// keyTable renders the keys at and under these paths.
func keyTable(keys map[string]schema, under []string, shown map[string]int) string {
	out := "| Key | Type | Default | Description |\n|---|---|---|---|\n"
	for _, top := range under {
		for _, path := range slices.SortedFunc(maps.Keys(keys), func(a, b string) int {
			return cmp.Or(strings.Compare(parent(a), parent(b)), strings.Compare(keys[b].first(), keys[a].first()), strings.Compare(a, b))
		}) {
			if path != top && !strings.HasPrefix(path, top+".") && !strings.HasPrefix(path, top+"[") {
				continue
			}
			shown[path]++
			k, def := keys[path], "–"
			switch {
			case k.required:
				def = "required"
			case k.Default != nil:
				def = fmt.Sprintf("`%v`", k.Default)
			case k.Type == "boolean":
				def = "`false`"
			}
			means := strings.ReplaceAll(strings.TrimSuffix(k.Description, "."), "|", "\\|")
			out += fmt.Sprintf("| `%s` | %s | %s | %s |\n", path, k.kind(), def, strings.ToUpper(means[:1])+means[1:])
		}
	}
	return out
}

var (
	link    = regexp.MustCompile(`\]\(([^):]*)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	named   = regexp.MustCompile(`\bdocs/[a-z-]+\.md(#[a-z0-9-]+)?`)
	dropped = regexp.MustCompile("[^a-z0-9 _-]")
)

// TestLinks checks the links in the documentation, and references to it in the source, including their anchors.
func TestLinks(t *testing.T) {
	all, anchors := pages(t), map[string]bool{}
	for page, text := range all {
		for _, m := range heading.FindAllStringSubmatch(text, -1) {
			anchors[page+"#"+strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")] = true
		}
	}
	check := func(from, to, at string) {
		file, anchor, has := strings.Cut(to, "#")
		if _, err := os.Stat(file); err != nil || has && !anchors[file+"#"+anchor] {
			t.Errorf("%s: broken link to %s", from, at)
		}
	}
	for page, text := range all {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			to := filepath.Join(filepath.Dir(page), m[1])
			if strings.HasPrefix(m[1], "#") {
				to = page + m[1]
			}
			check(page, to, m[1])
		}
	}
	for _, p := range packages(t) {
		for _, f := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
			text := testenv.ReadFile(t, filepath.Join(p.Dir, f))
			for _, m := range named.FindAllString(string(text), -1) {
				check(p.name()+"/"+f, "../"+m, m)
			}
		}
	}
}
