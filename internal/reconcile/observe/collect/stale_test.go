package collect

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/clone"
)

func TestStaleEntryThatTheBlockHasToo(t *testing.T) {
	ob := &observe.Observation{Goal: &goal.Goal{Layout: layout.Kubeadm(), Hosts: map[model.HostID]*goal.Host{"cp1": {}}},
		Facts: map[model.HostID]inspect.Facts{"cp1": {HostsBlock: "# BEGIN quorate\n10.0.0.2 w1\n# END quorate\n"}}}
	moves := clone.Moves{All: []clone.Move{{Name: "w1", From: []string{"10.0.0.2"}, To: "10.0.1.2"}}}
	for times, stale := range map[int]bool{1: false, 2: true} {
		h := hosttest.New("cp1")
		h.Handle(hosttest.Frames(map[string]string{"output": strings.Repeat("/etc/hosts:10.0.0.2 w1\n", times)}))
		o := Observer{Hosts: map[model.HostID]host.Host{"cp1": h}}
		if got := o.search(t.Context(), ob, "cp1", moves); got.Stale != stale || got.Failed != "" {
			t.Errorf("with the entry %d times: %+v", times, got)
		}
	}
}
