package doctor

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestDeletedUnitIsACause(t *testing.T) {
	h := &goal.Host{}
	h.Inputs.Layout = layout.Systemd()
	h.Services[model.Etcd] = &service.Service{Kind: service.Adopted{}}
	h.Services[model.APIServer] = &service.Service{Kind: service.Adopted{}}
	g := &goal.Goal{File: &spec.Cluster{}, Layout: layout.Systemd(), Hosts: map[model.HostID]*goal.Host{"a": h}}
	running := service.State{Installed: true, Up: true}

	for name, c := range map[string]struct {
		origin    model.Origin
		etcd, api service.State
		want      string
	}{
		"healthy": {model.FoundUnits, running, running, ""},
		"deleted": {model.FoundUnits, service.State{}, running,
			"the unit etcd.service does not exist; it ran etcd when the cluster was adopted"},
		"emptied": {model.FoundUnits, service.State{Installed: true, Masked: true}, running,
			"the unit etcd.service is masked or empty; it ran etcd when the cluster was adopted"},
		"reinstalled": {model.FoundUnits, service.State{}, service.State{}, ""},
		"joining":     {model.OwnUnits, service.State{}, running, ""},
	} {
		h.Origin = c.origin
		facts := inspect.Facts{Services: map[model.Component]service.State{model.Etcd: c.etcd, model.APIServer: c.api}}
		s := Seen{Observation: &observe.Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"a": facts}}}

		var problems []string
		for _, f := range s.Judge(nil, nil).Causes {
			problems = append(problems, f.Problem)
		}
		if got := strings.Join(problems, "\n"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
