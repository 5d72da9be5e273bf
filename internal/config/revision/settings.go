package revision

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/lists"
)

// settings has the digest of each value in a file, by a key such as spec.hosts[w1].address. An absent value is "".
type settings map[string]string

// listed is the value of an item of a list.
const listed = "+"

// localPaths are stored with the directory of the copy that was applied, which is not a difference between two copies.
var localPaths = []string{"spec.network.cni", "spec.patchesFolder", "spec.loadBalancer.vip.passwordFile"}

// settingsOf needs no schema, because the file may be from another release. An invalid file has no settings.
func settingsOf(file []byte) settings {
	all := settings{}
	var root struct{ Spec any }
	if yaml.Unmarshal(file, &root) == nil && root.Spec != nil {
		all.add("spec", root.Spec)
	}
	return all
}

func (s settings) add(key string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, v := range value {
			s.add(key+"."+name, v)
		}
	case []any:
		for _, item := range value {
			if fields, _ := item.(map[string]any); fields["name"] != nil {
				item = fields["name"]
				s.add(fmt.Sprintf("%s[%v]", key, item), fields)
			}
			s[fmt.Sprintf("%s[%v]", key, item)] = listed
		}
	default:
		if slices.Contains(localPaths, key) {
			value = filepath.Base(fmt.Sprint(value))
		}
		s[key] = Digest(fmt.Append(nil, value))
	}
}

// differences returns the keys whose values differ, sorted.
func (s settings) differences(other settings) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(s)), maps.Keys(other))
	return lists.Set(lists.Where(keys, func(key string) bool { return s[key] != other[key] }))
}

// hostOf returns the host that a key belongs to, or "".
func hostOf(key string) string {
	rest, is := strings.CutPrefix(key, "spec.hosts[")
	if name, _, _ := strings.Cut(rest, "]"); is {
		return name
	}
	return ""
}

// lacksHostOf reports whether a key belongs to a host that the file does not list.
func (s settings) lacksHostOf(key string) bool {
	return hostOf(key) != "" && s["spec.hosts["+hostOf(key)+"]"] == ""
}

// adopted returns the names of the adopted hosts.
func (s settings) adopted() (names []string) {
	for key, value := range s {
		if name, is := strings.CutPrefix(key, "spec.adopted.hosts["); is && value != "" {
			names = append(names, strings.TrimSuffix(name, "]"))
		}
	}
	return names
}
