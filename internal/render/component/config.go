package component

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"sigs.k8s.io/yaml"
)

// Render marshals a typed configuration to YAML, omitting unset fields. Many fields of component configurations lack omitempty, and their
// zero values ("", 0s, null) would obscure the actual settings.
func Render(typed any) ([]byte, error) {
	raw, err := json.Marshal(typed)
	if err != nil {
		return nil, fmt.Errorf("write %T: %w", typed, err)
	}
	return once(source{value: string(raw)}, func() ([]byte, error) {
		m, err := fields(raw)
		if err != nil {
			return nil, err
		}
		return yaml.Marshal(m)
	})
}

// rendered caches documents by their inputs. Most hosts have the same ones, and each plan computes the goal several times.
var rendered sync.Map

type source struct{ kind, value, user string }

func once(of source, render func() ([]byte, error)) ([]byte, error) {
	if text, ok := rendered.Load(of); ok {
		return slices.Clone(text.([]byte)), nil
	}
	text, err := render()
	if err == nil {
		rendered.Store(of, slices.Clone(text))
	}
	return text, err
}

// renderWith is like Render, but merges the user's fields over the defaults. The result must be a valid T. For an unknown key, the error
// names where, the path in the cluster file.
func renderWith[T any](typed T, where string, user map[string]any) ([]byte, error) {
	raw, err := json.Marshal(typed)
	if err != nil {
		return nil, fmt.Errorf("write %T: %w", typed, err)
	}
	theirs, err := json.Marshal(user)
	if err != nil {
		return nil, fmt.Errorf("%s: %w; check its values", where, err)
	}
	return once(source{fmt.Sprintf("%T", typed), string(raw), string(theirs)}, func() ([]byte, error) {
		m, err := fields(raw)
		if err != nil {
			return nil, err
		}
		Overlay(m, user)
		text, err := yaml.Marshal(m)
		if err != nil {
			return nil, fmt.Errorf("%s: %w; check its values", where, err)
		}
		if err := yaml.UnmarshalStrict(text, new(T)); err != nil {
			return nil, fmt.Errorf("%s does not fit %T: %w; correct the file", where, typed, err)
		}
		return text, nil
	})
}

// fields decodes a JSON object into a map, omitting unset fields.
func fields(raw []byte) (map[string]any, error) {
	var m map[string]any
	if err := json.Unmarshal(raw, &m); err != nil {
		return nil, fmt.Errorf("read what was written: %w", err)
	}
	prune(m)
	return m, nil
}

// prune removes unset fields, and any branch that this leaves empty. It retains false, which quorate sets deliberately. It is never
// applied to the user's fields, where a zero is intentional.
func prune(m map[string]any) {
	for k, v := range m {
		switch v := v.(type) {
		case nil:
			delete(m, k)
		case string:
			if v == "" || v == "0s" || v == "0" {
				delete(m, k)
			}
		case float64:
			if v == 0 {
				delete(m, k)
			}
		case map[string]any:
			prune(v)
			if len(v) == 0 {
				delete(m, k)
			}
		case []any:
			for _, e := range v {
				if e, ok := e.(map[string]any); ok {
					prune(e)
				}
			}
			if len(v) == 0 {
				delete(m, k)
			}
		}
	}
}

// Overlay merges src into dst. Maps are merged recursively, and other values are replaced.
func Overlay(dst, src map[string]any) {
	for k, v := range src {
		below, ok := dst[k].(map[string]any)
		above, ok2 := v.(map[string]any)
		if ok && ok2 {
			Overlay(below, above)
			continue
		}
		dst[k] = v
	}
}
