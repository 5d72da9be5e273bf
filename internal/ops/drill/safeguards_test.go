package drill

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// A command that powers a host off over SSH gets no response.
func TestPowerComesBackIfTheCommandHangs(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", powerScript, "sh", "exec sleep 20", "touch on", "2")
	cmd.Dir, cmd.WaitDelay = t.TempDir(), time.Second
	out, err := cmd.Output()
	if _, off := os.Stat(filepath.Join(cmd.Dir, "on")); err != nil || off != nil || !strings.Contains(string(out), "did not finish") {
		t.Errorf("%q, %v, %v", out, err, off)
	}
}

// kubeadm leaves both CoreDNS pods on the first node.
func TestStoppedStaticPodTakesItsNodeInTime(t *testing.T) {
	setup := newSetup(t, "")
	setup.DNS = map[model.HostID][]string{"cp1": {"a", "b"}}
	setup.Have.Edit("cp1", func(h *model.Host) { h.Components[model.APIServer].Pod = true })
	for held, outage := range map[time.Duration]bool{0: false, 20 * time.Second: false, 2 * time.Minute: true} {
		setup.held = held
		if d, err := setup.Predict("stop-apiserver@cp1"); err != nil || strings.Contains(d.Outage, "CoreDNS") != outage {
			t.Errorf("for %s: %q, %v", held, d.Outage, err)
		}
	}
}

func TestNoRebootThatLeavesAComponentStopped(t *testing.T) {
	setup := newSetup(t, "")
	units := map[model.Component]service.State{model.Etcd: {Up: true, Boot: "disabled"}}
	setup.Facts = map[model.HostID]inspect.Facts{"cp3": {Services: units}}
	for name, refused := range map[string]bool{"reboot@cp3": true, "reboot@cp2": false, "cut@cp3": false} {
		if _, err := new(Runner).admit(setup, name); (err != nil) != refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
