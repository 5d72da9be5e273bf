package kubeletconfig

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/edit"
)

// Merge sets fields in a configuration, and keeps the other entries of their maps.
func Merge(config []byte, fields map[string]any) ([]byte, error) {
	patch, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}
	if config, err = yaml.YAMLToJSON(config); err != nil {
		return nil, err
	}
	if config, err = jsonpatch.MergePatch(config, patch); err != nil {
		return nil, err
	}
	return yaml.JSONToYAML(config)
}

// Edit returns a kubelet's configuration file and drop-ins with the settings, and the flags to set. A flag that would override a changed
// field is removed, and its value moves into that field.
func (s Settings) Edit(files []edit.File, flags edit.Flags) ([]edit.File, map[string]spec.Values, error) {
	if err := s.Harm(files, flags); err != nil {
		return nil, nil, err
	}
	config, err := s.effective(files, flags)
	if err != nil {
		return nil, nil, err
	}
	files, set := slices.Clone(files), maps.Clone(s.Flags)
	for _, name := range s.FieldsNotIn(config) {
		if len(files) == 0 {
			return nil, nil, errors.New("the kubelet has no configuration file: set its --config flag")
		}
		values := []any{s.Fields[name]}
		for _, flag := range flags.Names() {
			if _, named := s.Flags[flag]; !named && spec.SetsKubeletField(flag, name) {
				set[flag], values = nil, []any{nil, config[name], s.Fields[name]}
			}
		}
		if err := setField(files, name, values); err != nil {
			return nil, nil, err
		}
	}
	return files, set, nil
}

// setField merges values into a field in turn, in the configuration file and in the drop-ins that have it. nil clears the field.
func setField(files []edit.File, name string, values []any) error {
	for i, f := range files {
		own, err := Effective([]string{f.Text}, nil)
		if _, has := own[name]; err == nil && i > 0 && !has {
			continue
		}
		text := []byte(f.Text)
		for _, value := range values {
			if text, err = Merge(text, map[string]any{name: value}); err != nil {
				return fmt.Errorf("%s: %w", f.Path, err)
			}
		}
		files[i].Text = string(text)
	}
	return nil
}
