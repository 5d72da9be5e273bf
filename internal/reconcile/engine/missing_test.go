package engine

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

func TestMissing(t *testing.T) {
	have := steptest.Made("cp1", "")
	s := addons.Addon{Name: "coredns", Digest: "new"}
	s.ID = "cp1"
	for want, is := range map[string]model.Known[model.Installed]{
		"coredns is applied, but not all of its pods are ready":      model.Invalid("new"),
		"coredns in the cluster still differs from what was applied": model.Valid("older"),
		"coredns is not installed yet":                               model.NotInstalled(),
		"the state of coredns is unknown (no response)":              model.Unknown[model.Installed]("no response"),
	} {
		have.Addons["coredns"] = is
		if got, _ := missing(s, have); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestMissingService(t *testing.T) {
	want := steptest.Made("cp1", "")
	s := run.Step{Set: []model.Component{model.Scheduler}}
	s.ID, s.Want = "cp1", want.At("cp1")
	for said, is := range map[string]model.Known[string]{
		"kube-scheduler is not running":                                              model.Is(""),
		"kube-scheduler is running, but not with the files that were written for it": model.Is("older"),
		"the state of kube-scheduler is unknown (no response)":                       model.Unknown[string]("no response"),
	} {
		have := want.Clone()
		have.Edit("cp1", func(h *model.Host) { h.Components[model.Scheduler].Running = is })
		if got, _ := missing(s, have); got != said {
			t.Errorf("%q, want %q", got, said)
		}
	}
}
