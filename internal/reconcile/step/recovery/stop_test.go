package recovery

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/testenv"
)

// A service that is already stopped, with a reason, is not stopped again, or the engine would wait forever.
func TestStoppedWithAReason(t *testing.T) {
	h := nodes.AfterCleanup(model.Host{Roles: model.ControlPlane | model.EtcdHost, Reached: model.Is(true)})
	for v := range h.Components {
		h.Components[v] = model.ComponentState{Disk: model.Is("d"), Running: model.Is("").Because("is crash-looping")}
	}
	on := precond.On("cp1", &model.Host{})
	for _, s := range []plan.Step{nodes.Stop{Host: on}, StopControlPlane{recovered{Host: on}}, StopEtcd{recovered: recovered{Host: on}}} {
		c := model.New("c")
		c.Put("cp1", h)
		if !plan.Done(s, c) {
			t.Errorf("%s: what does not run is to be stopped", s.About().Title)
		}
		pod := h
		for _, v := range []model.Component{model.Etcd, model.APIServer} {
			pod.Components[v].Pod = true
		}
		if c.Put("cp1", pod); plan.Done(s, c) {
			t.Errorf("%s: the kubelet goes on starting a static pod whose manifest is there", s.About().Title)
		}
	}
}

// A crash-looping service is stopped with the rest even if it was observed as not running, because it would soon be back. One that is not
// installed is left alone.
func TestStopsWhatCrashLoops(t *testing.T) {
	have := nodes.AfterCleanup(model.Host{Reached: model.Is(true)})
	for v := range have.Components {
		have.Components[v] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
	}
	have.Components[model.APIServer] = model.ComponentState{Disk: model.Is("d"), Running: model.Is("r")}
	have.Components[model.Scheduler] = model.ComponentState{Disk: model.Is("d"), Running: model.Is("").Because("is crash-looping")}
	c := model.New("c")
	c.Put("cp1", have)
	h, at := hosttest.New("cp1"), layout.Systemd()
	h.Handle(func(context.Context, host.Cmd, []byte) (host.Result, error) { return host.Result{}, nil }, "sh")
	// The fake replies without frames, which is an error here.
	_ = remote.StopServices(t.Context(), remote.Env{Host: h, Goal: &goal.Goal{Layout: at}, Have: c}, controlPlane)
	got := fmt.Sprint(h.Calls())
	for v, stops := range map[model.Component]bool{model.APIServer: true, model.Scheduler: true, model.ControllerManager: false} {
		if strings.Contains(got, at.Unit(v)) != stops {
			t.Errorf("%s: stopped %t, want %t: %s", v, !stops, stops, got)
		}
	}
}

// An etcd that systemd is about to restart is stopped before its data is replaced, but one that was just started manually is not.
func TestSwapBesideACrashLoop(t *testing.T) {
	for restarts, want := range map[int]string{0: "etcd is running here (activating)", 3: ""} {
		dir := t.TempDir()
		at := layout.Systemd()
		at.Kubelet.Manifests, at.Own.Recovery, at.Etcd.Data = dir+"/none", dir+"/recovery", dir+"/data"
		for path, text := range map[string]string{at.Own.Recovery: `{"id":"x"}`, dir + "/state": "activating\n"} {
			testenv.WriteFile(t, path, text, 0o600)
		}
		systemctl := fmt.Sprintf("systemctl() { case $* in is-active*) cat %[1]s/state ;; show*) echo NRestarts=%[2]d ;; "+
			"stop*) echo inactive >%[1]s/state ;; esac; }\n", dir, restarts)
		cmd := exec.Command("sh", "-s", "--", "swap", "x")
		cmd.Stdin = strings.NewReader(recoverVerbs(at, systemctl+recoverScript))
		out, err := cmd.CombinedOutput()
		if strings.TrimSpace(string(out)) != want || (err == nil) != (want == "") {
			t.Errorf("after %d restarts: %v, %q; want %q", restarts, err, out, want)
		}
	}
}

// An etcd with --wal-dir finds the restored log there. A log that was left on that disk is backed up.
func TestSwapWithASeparateLog(t *testing.T) {
	dir, at := t.TempDir(), layout.Systemd()
	at.Kubelet.Manifests, at.Own.Recovery, at.Own.Kept, at.Own.Bootstrapped = dir+"/none", dir+"/recovery", dir+"/kept", dir+"/marker"
	at.Etcd.Data, at.Etcd.Log = dir+"/data", dir+"/log"
	staged := at.Etcd.Data + "/.quorate-recovery-x/member"
	for path, text := range map[string]string{at.Own.Recovery: `{"id":"x"}`, staged + "/wal/0.wal": "new", staged + "/snap/db": "db",
		at.Etcd.Log + "/7.wal": "old"} {
		testenv.CreateFile(t, path, text, 0o600)
	}
	for range 2 {
		cmd := exec.Command("sh", "-s", "--", "swap", "x")
		cmd.Stdin = strings.NewReader(recoverVerbs(at, "systemctl() { echo inactive; }\n"+recoverScript))
		testenv.Run(t, cmd)
	}
	for pattern, want := range map[string]string{at.Etcd.Log + "/*": "0.wal", at.Etcd.Data + "/member/*": "snap",
		at.Own.Kept + "/*" + at.Etcd.Log + "/*": "7.wal"} {
		if got, _ := filepath.Glob(pattern); len(got) != 1 || filepath.Base(got[0]) != want {
			t.Errorf("%s: got %q, want %s", pattern, got, want)
		}
	}
}

// Data is not replaced while there is a manifest that the kubelet may run.
func TestSwapBesideAPod(t *testing.T) {
	dir := t.TempDir()
	at := layout.Systemd()
	at.Kubelet.Manifests, at.Own.Recovery = dir, filepath.Join(dir, "recovery")
	for path, text := range map[string]string{at.Own.Recovery: `{"id":"x"}`, service.Pods(at).Path(at.Unit(model.Etcd)): ""} {
		testenv.WriteFile(t, path, text, 0o600)
	}
	cmd := exec.Command("sh", "-s", "--", "swap", "x")
	cmd.Stdin = strings.NewReader(recoverVerbs(at, recoverScript))
	_, err := cmd.Output()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || !strings.Contains(string(exit.Stderr), "etcd is running here (static pod)") {
		t.Errorf("%v", err)
	}
}

// The replaced data stays with its own log, even if the new log has the same name and its first copy fails. Meanwhile, etcd cannot start.
func TestInterruptedSwapKeepsTheSeparateLog(t *testing.T) {
	dir, at := t.TempDir(), layout.Systemd()
	at.Kubelet.Manifests, at.Own.Recovery, at.Own.Kept, at.Own.Bootstrapped = dir+"/none", dir+"/recovery", dir+"/kept", dir+"/marker"
	at.Etcd.Data, at.Etcd.Log = dir+"/data", dir+"/log"
	for path, text := range map[string]string{"recovery": `{"id":"x"}`, "data/.quorate-recovery-x/member/wal/0.wal": "new",
		"data/member/snap/db": "old", "log/0.wal": "old"} {
		testenv.CreateFile(t, filepath.Join(dir, path), text, 0o600)
	}
	command := func(prelude string, args ...string) *exec.Cmd {
		cmd := exec.Command("sh", append([]string{"-s", "--"}, args...)...)
		cmd.Stdin = strings.NewReader(recoverVerbs(at, "GUARD="+dir+"/guard\nsystemctl() { echo inactive; }\n"+prelude+recoverScript))
		return cmd
	}

	if command("cp() { echo partial >$AT_ETCD_LOG/0.wal; return 1; }\n", "swap", "x").Run() == nil {
		t.Fatal("the swap has ignored a failed copy")
	}
	testenv.Contains(t, string(testenv.ReadFile(t, dir+"/guard")), "ConditionPathExists="+at.Etcd.Member())

	testenv.Run(t, command("", "swap", "x"))
	kept := strings.TrimSpace(string(testenv.Run(t, command("", "keep"))))
	for path, want := range map[string]string{dir + "/log/0.wal": "new", kept + "/member/snap/db": "old", kept + "/../log/0.wal": "old"} {
		if got := string(testenv.ReadFile(t, path)); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
