// Package containerd parses and converts the registry settings in containerd's configuration files.
package containerd

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/util/lists"
)

// Registries are the combined registry settings of a configuration file and of those that it imports.
type Registries struct {
	Names   []string            // the registries whose settings differ from the defaults
	Mirrors map[string][]string // endpoints by registry
	Dirs    []string            // the hosts directories in config_path

	tls, logins map[string]any // by host
	headers     map[string]any
}

// ReadRegistries reads a configuration. read returns the contents of the files that match a pattern, by path. Invalid files are skipped.
// implicit are the imports of a main file without that key.
func ReadRegistries(config string, read func(pattern string) (map[string]string, error), implicit ...string) (Registries, error) {
	r, patterns := Registries{Mirrors: map[string][]string{}}, []string{config}
	r.tls, r.logins, r.headers = map[string]any{}, map[string]any{}, map[string]any{}
	for i := 0; i < len(patterns); i++ {
		files, err := read(patterns[i])
		if err != nil {
			return r, err
		}
		for _, file := range slices.Sorted(maps.Keys(files)) {
			root := parse(files[file])
			if _, explicit := root["imports"]; i == 0 && !explicit {
				patterns = lists.Add(patterns, implicit...)
			}
			for _, pattern := range texts(root["imports"]) {
				patterns = lists.Add(patterns, edit.Resolve(path.Dir(file), pattern))
			}
			plugins := table(root["plugins"])
			for _, name := range slices.Sorted(maps.Keys(plugins)) {
				r.add(table(plugins[name]))
			}
		}
	}
	return r, nil
}

func (r *Registries) add(plugin map[string]any) {
	registry := table(plugin["registry"])
	r.addInline(registry)
	for _, dirs := range texts(registry["config_path"], plugin["config_path"]) {
		r.Dirs = lists.Add(r.Dirs, strings.FieldsFunc(dirs, func(c rune) bool { return c == ':' })...)
	}
	for name, mirror := range table(registry["mirrors"]) {
		r.Mirrors[name] = texts(table(mirror)["endpoint"])
	}
	for _, section := range []string{"mirrors", "configs", "auths"} {
		for key, settings := range table(registry[section]) {
			name, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(key, "https://"), "http://"), "/")
			if customized(name, settings) {
				r.Names = lists.Set(append(r.Names, name))
			}
		}
	}
}

// customized reports whether a registry's settings have any value other than a default.
func customized(registry string, settings any) bool {
	switch v := settings.(type) {
	case map[string]any:
		return customized(registry, slices.Collect(maps.Values(v)))
	case []any:
		return slices.ContainsFunc(v, func(item any) bool { return customized(registry, item) })
	case string:
		hub := slices.Contains([]string{"https://docker.io", "https://registry-1.docker.io"}, strings.TrimSuffix(v, "/"))
		return v != "" && (registry != "docker.io" || !hub)
	case bool:
		return v
	}
	return settings != nil
}

// Endpoints returns the hosts in a hosts.toml file, in order, followed by its server.
func Endpoints(text string) []string {
	root := parse(text)
	byPosition := func(a, b string) int { return cmp.Compare(strings.Index(text, a), strings.Index(text, b)) }
	return append(slices.SortedFunc(maps.Keys(table(root["host"])), byPosition), texts(root["server"])...)
}

func parse(text string) map[string]any {
	root := map[string]any{}
	if toml.Unmarshal([]byte(text), &root) != nil {
		return nil
	}
	return root
}

func table(value any) map[string]any {
	t, _ := value.(map[string]any)
	return t
}

// texts returns the non-empty strings among the values, including those in arrays.
func texts(values ...any) (out []string) {
	for _, value := range values {
		if items, isArray := value.([]any); isArray {
			out = append(out, texts(items...)...)
		} else if s, _ := value.(string); s != "" {
			out = append(out, s)
		}
	}
	return out
}
