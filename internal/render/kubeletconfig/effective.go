package kubeletconfig

import (
	"fmt"
	"reflect"
	"strings"

	kubelet "k8s.io/kubelet/config/v1beta1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/render/component"
)

// Effective merges a kubelet's configuration file, its drop-ins and its flags, in the kubelet's order of precedence.
// Unlike /configz it needs no running kubelet, and holds no defaults of one Kubernetes version.
func Effective(layers []string, flags map[string][]string) (map[string]any, error) {
	if len(layers) == 0 {
		return nil, nil
	}
	config := map[string]any{}
	for _, text := range layers {
		var layer map[string]any
		if err := yaml.Unmarshal([]byte(text), &layer); err != nil {
			return nil, err
		}
		component.Overlay(config, layer)
	}
	for flag, values := range flags {
		field, is := Field(flag)
		if !is {
			continue
		}
		value, err := flagValue(field.Type, values)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", flag, err)
		}
		if key := jsonKey(field); key == "featureGates" { // the only map that is merged with the file's
			component.Overlay(config, map[string]any{key: value})
		} else {
			config[key] = value
		}
	}
	return config, nil
}

// Field returns the configuration field that a flag sets. It reports false for fields that are lists of objects.
func Field(flag string) (reflect.StructField, bool) {
	for field := range reflect.TypeFor[kubelet.KubeletConfiguration]().Fields() {
		if spec.SetsKubeletField(flag, jsonKey(field)) {
			return field, field.Type.Kind() != reflect.Slice || field.Type.Elem().Kind() == reflect.String
		}
	}
	return reflect.StructField{}, false
}

func jsonKey(field reflect.StructField) string {
	key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return key
}

// flagValue converts a flag's values to what the configuration file would hold in a field of type t.
func flagValue(t reflect.Type, values []string) (value any, err error) {
	items := strings.FieldsFunc(strings.Join(values, ","), func(r rune) bool { return r == ',' })
	switch last := values[len(values)-1]; t.Kind() {
	case reflect.Pointer:
		return flagValue(t.Elem(), values)
	case reflect.String, reflect.Struct: // the structs are durations
		return last, nil
	case reflect.Slice:
		list := []any{}
		for _, item := range items {
			list = append(list, item)
		}
		return list, nil
	case reflect.Map:
		pairs := map[string]any{}
		for _, item := range items {
			key, v, _ := strings.Cut(strings.Replace(item, "<", "=", 1), "=") // eviction thresholds use <
			if pairs[strings.TrimSpace(key)], err = flagValue(t.Elem(), []string{strings.TrimSpace(v)}); err != nil {
				return nil, err
			}
		}
		return pairs, nil
	default:
		err = yaml.Unmarshal([]byte(last), &value)
		return value, err
	}
}
