package doctor

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestProcessesAndTheirFiles(t *testing.T) {
	h, adopted := &goal.Host{}, &service.Service{Kind: service.Adopted{}}
	h.Inputs.Layout, h.Services[model.Containerd], h.Services[model.Kubelet] = layout.Systemd(), adopted, adopted
	g := &goal.Goal{File: &spec.Cluster{}, Layout: layout.Systemd(), Hosts: map[model.HostID]*goal.Host{"a": h}}
	for want, output := range map[string][]string{
		"":                            {"binary kubelet", "/usr/bin/kubelet v1.34.3 v1.34.3"},
		"/usr/bin/kubelet is v1.35.0": {"binary kubelet", "/usr/bin/kubelet v1.34.3 v1.35.0"},
		"does not serve CRI":          {"cri", "absent"},
		"which /c.toml disables":      {"cri", "absent", "cri disabled", "/c.toml"},
		"`cp -pb /c.rpmsave /c`":      {"cri disabled", "/c", "cri previous", "/c.rpmsave", "cri only", "yes"},
		"s/^/#/' /c`":                 {"cri disabled", "/c", "cri only", "yes"},
		"after a restart":             {"cri disabled", "/c.toml"},
		"/node.key is missing":        {"lost kubelet", "/node.key"},
	} {
		frames := host.NewFrames()
		s := Seen{Observation: &observe.Observation{Goal: g},
			processes: map[model.HostID]*processes{"a": {Reply: testenv.Must(frames.Parse(frames.Print(output...)))}}}
		got := s.Judge(nil, nil).Causes
		if len(got) != min(1, len(want)) || want != "" && !strings.Contains(got[0].Problem+got[0].Fix, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}
