package engine

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

func TestStepsPreferAVoterThatServesClients(t *testing.T) {
	for responded, want := range map[string]model.HostID{"cp1 cp2 cp3": "cp2", "cp1 cp3": "cp3", "cp1": "cp2"} {
		ob := &observe.Observation{Have: steptest.Made("cp1 cp2 cp3", "w1")}
		ob.Etcd.Status = map[model.HostID]etcd.Status{}
		for id := range strings.FieldsSeq(responded) {
			ob.Etcd.Status[model.HostID(id)] = etcd.Status{}
		}
		if got := otherVoter(ob, "cp1"); got != want {
			t.Errorf("%s have responded: got %q, want %s", responded, got, want)
		}

		ob.Have.Edit("cp3", func(h *model.Host) { h.Unlisted = true })
		if got := otherVoter(ob, "cp1"); got != "cp2" {
			t.Errorf("%s have responded, and cp3 is unlisted: got %q, want cp2", responded, got)
		}

		ob.Have.Edit("cp2", func(h *model.Host) { h.Unlisted = true })
		if got := otherVoter(ob, "cp1"); got != "" {
			t.Errorf("%s have responded, and both others are unlisted: got %q, to which there is no connection", responded, got)
		}

		ob.Facts = map[model.HostID]inspect.Facts{"cp2": {Err: host.ErrUnreachable}, "cp3": {}}
		if got := otherVoter(ob, "cp1"); got != "cp3" {
			t.Errorf("%s have responded, and quorate has logged in to the unlisted cp3: got %q", responded, got)
		}
	}
}
