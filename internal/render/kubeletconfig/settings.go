package kubeletconfig

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/util/lists"
)

// Settings are fields of KubeletConfiguration and flags from the cluster file. A flag without values is to be removed.
type Settings struct {
	Fields map[string]any
	Flags  map[string]spec.Values
}

// For returns the settings of a host, or of all hosts for "". Of spec.kubeletConfiguration, it includes only the given fields.
func For(file *spec.Cluster, host string, fields []string) Settings {
	s := Settings{Fields: map[string]any{}, Flags: map[string]spec.Values{}}
	for _, name := range fields {
		if value, named := file.Spec.KubeletConfiguration[name]; named {
			s.Fields[name] = value
		}
	}
	maps.Copy(s.Flags, file.Spec.Components["kubelet"].ExtraArgs)
	if h, found := file.Host(host); found && h.Kubelet != nil {
		if maps.Copy(s.Flags, h.Kubelet.ExtraArgs); h.Kubelet.ResolvConf != "" {
			s.Fields["resolvConf"] = h.Kubelet.ResolvConf
		}
	}
	return s
}

// OfHost returns the settings in a host's own entry, named as by Differences.
func OfHost(file *spec.Cluster, host string) (names []string) {
	h, found := file.Host(host)
	if !found || h.Kubelet == nil {
		return nil
	}
	if h.Kubelet.ResolvConf != "" {
		names = append(names, "resolvConf")
	}
	for _, flag := range slices.Sorted(maps.Keys(h.Kubelet.ExtraArgs)) {
		names = append(names, "--"+flag)
	}
	return names
}

// InFile reports whether the cluster file has any kubelet settings.
func InFile(file *spec.Cluster) bool {
	return len(file.Spec.KubeletConfiguration)+len(file.Spec.Components["kubelet"].ExtraArgs) > 0 ||
		slices.ContainsFunc(file.Spec.Hosts, func(h spec.Host) bool { return h.Kubelet != nil })
}

// FieldsNotIn returns the fields that a configuration lacks or has with other values, sorted. Its maps may have more entries.
func (s Settings) FieldsNotIn(config map[string]any) []string {
	return lists.Where(slices.Sorted(maps.Keys(s.Fields)), func(name string) bool {
		var want any // with the types that a parsed configuration has
		text, err := json.Marshal(s.Fields[name])
		return err != nil || json.Unmarshal(text, &want) != nil || !contains(config[name], want)
	})
}

func contains(have, want any) bool {
	entries, isMap := want.(map[string]any)
	if !isMap {
		return reflect.DeepEqual(have, want)
	}
	found, _ := have.(map[string]any)
	for key, value := range entries {
		if !contains(found[key], value) {
			return false
		}
	}
	return true
}

// Differences returns the fields and flags that a kubelet does not have, given its configuration file and drop-ins. If those cannot be
// parsed, it has none of the fields.
func (s Settings) Differences(files []edit.File, flags edit.Flags) []string {
	var names []string
	if len(s.Fields) > 0 {
		config, _ := s.effective(files, flags)
		names = s.FieldsNotIn(config)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Flags)) {
		if !slices.Equal(flags.Get(name), []string(s.Flags[name])) {
			names = append(names, "--"+name)
		}
	}
	return names
}

// effective leaves out the flags in the cluster file, which are meant to override its fields.
func (s Settings) effective(files []edit.File, flags edit.Flags) (map[string]any, error) {
	others := map[string][]string{}
	for _, name := range flags.Names() {
		if _, named := s.Flags[name]; !named {
			others[name] = flags.Get(name)
		}
	}
	return Effective(lists.Map(files, func(f edit.File) string { return f.Text }), others)
}
