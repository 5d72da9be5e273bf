package roll

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestShellcheck(t *testing.T) {
	shelltest.Check(t, rebootScript(layout.Kubeadm(), true, true))
}

func TestScriptRunsAgainOnlyWithRetry(t *testing.T) {
	dir, saved := t.TempDir(), map[string]string{}
	testenv.WriteFile(t, dir+"/systemctl", "#!/bin/sh\n", 0o700)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	r := &Roll{seen: &observe.Observation{Have: model.New("t"), Goal: &goal.Goal{File: &spec.Cluster{}}}, record: observe.Roll{ID: "id"}}
	r.Hosts = map[model.HostID]host.Host{"a": hosttest.Local("a")}
	r.Engine, r.seen.Goal.Layout.Own.Rolls = engine.New(r.seen.Goal.File, goal.Artifacts{}, r.Hosts), dir
	r.Save = func(name string, output []byte) (string, error) { saved[name] = string(output); return name, nil }
	expect := func(want string, attempts int) {
		t.Helper()
		if got := fmt.Sprint(r.change(t.Context(), plan.Stage{}, "a")); !strings.Contains(got, want) || len(saved) != attempts {
			t.Fatalf("got %q and the output %q, want %q after %d attempts", got, saved, want, attempts)
		}
	}
	r.Script, r.Args = `printf '[%s]' "$@"; exit 7`, []string{"it's $(id)\n*", ""}
	expect("exited with 7", 1)
	testenv.Contains(t, saved["id/a.1.log"], "[it's $(id)\n*][]")
	expect("exited with 7", 1)
	testenv.Check(t, os.Remove(dir+"/id/1/status"))
	expect("cut short", 1)
	r.Script, r.Retry = "true", true
	expect("<nil>", 2)
	expect("<nil>", 2)

	r.Reboot = Always
	_, err := r.needed(t.Context(), "a")
	testenv.Contains(t, fmt.Sprint(err), "running on this host")
}

func TestHostRebootsOnce(t *testing.T) {
	for is, want := range map[state]bool{
		{boot: "1"}: false, {boot: "1", rebootRequired: true}: true, {boot: "2", rebootRequired: true}: false,
		{boot: "2", ranIn: "2", rebootRequired: true}: true,
	} {
		if got := is.rebootDue(IfNeeded, "1"); got != want {
			t.Errorf("%+v: got %t, want %t", is, got, want)
		}
	}
}
