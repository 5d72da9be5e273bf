package kubeletconfig

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/edit"
)

func TestImmutableSettingsInEverySpelling(t *testing.T) {
	type flags = map[string]spec.Values
	const usual = "{cgroupDriver: systemd, staticPodPath: /manifests}"
	for name, c := range map[string]struct {
		config  string
		argv    []string
		fields  map[string]any
		flags   flags
		refused bool
	}{
		"field":                  {config: usual, fields: map[string]any{"staticPodPath": "/pods"}, refused: true},
		"flag":                   {config: usual, flags: flags{"pod-manifest-path": {"/pods"}}, refused: true},
		"driver":                 {config: usual, flags: flags{"cgroup-driver": {"cgroupfs"}}, refused: true},
		"the default driver":     {config: "{}", flags: flags{"cgroup-driver": {"systemd"}}, refused: true},
		"the same values":        {config: usual, flags: flags{"cgroup-driver": {"systemd"}, "pod-manifest-path": {"/manifests/"}}},
		"no static pods yet":     {config: "{}", flags: flags{"pod-manifest-path": {"/pods"}}},
		"another setting":        {config: usual, argv: []string{"--cgroup-driver=cgroupfs"}, fields: map[string]any{"maxPods": 9}},
		"redundant flag removed": {config: usual, argv: []string{"--cgroup-driver=systemd"}, flags: flags{"cgroup-driver": nil}},
		"needed flag removed": {config: "{}", argv: []string{"--cgroup-driver=systemd"}, flags: flags{"cgroup-driver": nil},
			refused: true},
	} {
		_, _, err := Settings{Fields: c.fields, Flags: c.flags}.Edit([]edit.File{{Text: c.config}}, edit.ReadArguments(c.argv))
		if (err != nil) != c.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
