package service

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Of an adopted static pod, only the flags in the cluster file and the image's version count, on disk and in the running process.
func TestAdoptedPodKeepsItsOtherSettings(t *testing.T) {
	s := MadeService("kube-apiserver", AdoptedPods{}, Made{Image: "a.example/kube-apiserver:v1.34.3", Flags: map[string]string{"v": "2"}}, nil)
	for name, c := range map[string]struct {
		image         string
		flags         []string
		disk, running bool
	}{
		"more flags":          {"b.example/apiserver:v1.34.3", []string{"--v=2", "--profiling=false", "--emulated-version=1.33"}, true, true},
		"another value":       {"a.example/kube-apiserver:v1.34.3", []string{"--v=4"}, false, false},
		"the flag is missing": {"a.example/kube-apiserver:v1.34.3", nil, false, false},
		"another version":     {"a.example/kube-apiserver:v1.33.6", []string{"--v=2"}, false, true},
	} {
		argv := append([]string{"kube-apiserver"}, c.flags...)
		is := State{Argv: argv, Started: time.Now(), Version: ImageVersion(c.image),
			Manifest: fmt.Sprintf("kind: Pod\nspec: {containers: [{image: %q, command: [%s]}]}", c.image, strings.Join(argv, ", "))}
		disk, running := s.FoundDisk(is, nil) == s.Disk(), s.HasRead(is, nil)
		if disk != c.disk || !running.Is(c.running) || s.MadeVersion(is) != is.Version {
			t.Errorf("%s: the manifest matches: %t; the process: %v; version %s", name, disk, running, s.MadeVersion(is))
		}
	}
}
