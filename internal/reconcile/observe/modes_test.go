package observe

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/limits"
)

// A file with a wider mode or the wrong owner is not as desired, even if its content is. A stricter mode is fine.
func TestOpenFiles(t *testing.T) {
	at := layout.Systemd()
	conf := at.Scheduler.Kubeconfig
	s := service.Service{Name: at.Unit(model.Scheduler), Unit: "[Service]\n",
		Files: []service.File{{File: host.File{Path: conf, Content: []byte("conf"), Mode: 0o600}}}}
	sums, wide := "", ""
	for _, f := range s.Rendered() {
		sums += host.Sum(f.Content) + "  " + f.Path + "\n"
		wide += fmt.Sprintf("%o root:root %s\n", f.Perm(), f.Path)
	}
	for modes, fits := range map[string]bool{
		"": true, wide: true,
		wide + "400 root:root " + conf + "\n": true,
		wide + "644 root:root " + conf + "\n": false,
		wide + "660 root:root " + conf + "\n": false,
		wide + "600 etcd:etcd " + conf + "\n": false,
	} {
		h := hosttest.New("cp1")
		h.Handle(observetest.Answers("sums", sums, "modes", modes,
			"units", "Id="+s.Name+".service\nLoadState=loaded\nUnitFileState=enabled\n"), "sh")
		f := inspect.Probe(t.Context(), h, &goal.Goal{Layout: at}, "cp1", limits.Probe)
		if f.Err != nil {
			t.Fatal(f.Err)
		}
		if got := componentState(&s, model.Scheduler, f).Disk; got.Is(s.Disk()) != fits {
			t.Errorf("with the modes\n%s%v; fits: want %t", modes, got, fits)
		}
	}
}
