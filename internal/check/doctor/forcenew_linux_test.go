package doctor

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestForceNewClusterInEverySpelling(t *testing.T) {
	const standIns = "AT_MANIFESTS=$PWD; frame() { :; }; main_pid() { echo 0; }; timeout() { :; }; arguments() { :; }; flag_value() { :; }\n"
	for text, want := range map[string]bool{
		"    - --force-new-cluster\r\n    - --name=a\r\n":            true,
		`["etcd", "--force-new-cluster"]`:                            true,
		"ExecStart=etcd --force-new-cluster=true \\\n --name a":      true,
		"ExecStart=etcd -force-new-cluster":                          true,
		`ETCD_FORCE_NEW_CLUSTER="1"`:                                 true,
		"force-new-cluster: true # once":                             true,
		"- name: ETCD_FORCE_NEW_CLUSTER\n  value: 'True'":            true,
		"- name: ETCD_FORCE_NEW_CLUSTER\n  value: 'false'":           false,
		"    - --force-new-cluster=false\n    - --trusted-ca-file=a": false,
		"#   - --force-new-cluster\n;ETCD_FORCE_NEW_CLUSTER=true":    false,
		"ETCD_FORCE_NEW_CLUSTER=\nTZ=UTC":                            false,
		"force-new-cluster: false":                                   false,
	} {
		cmd := exec.Command("sh", "-c", standIns+forceNewText)
		cmd.Dir = t.TempDir()
		testenv.WriteFile(t, filepath.Join(cmd.Dir, "etcd.yaml"), text, 0o600)
		if got := strings.Contains(string(testenv.Output(t, cmd)), "etcd.yaml"); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}

func TestEtcdIsNotRestartedWithForceNewCluster(t *testing.T) {
	for _, c := range []struct {
		members, also      string
		rewritten, refused bool
	}{
		{members: "cp1 cp2 cp3", refused: true},
		{members: "cp1 cp2 cp3", rewritten: true},
		{members: "cp1 cp2 cp3", also: " environment", rewritten: true, refused: true},
		{members: "cp1"},
	} {
		have := steptest.Made(c.members, "w1")
		have.Edit("cp1", func(h *model.Host) {
			h.Components[model.Etcd].Running = model.Is(model.Older)
			if c.rewritten {
				h.Components[model.Etcd].Disk = model.Is(model.Older)
			}
		})
		p := plan.Make(have, steptest.Want(c.members, "w1"), step.Rules())
		refused := examined(have, "cp1", "force-new-cluster", "/etcd.service"+c.also).Refusals(p, nil)
		if p.Empty() || (len(refused) > 0) != c.refused {
			t.Errorf("%+v: refused %v of\n%s", c, refused, p.Text())
		}
	}
}

func TestNoManifestWithForceNewClusterIsLoaded(t *testing.T) {
	for _, started := range []model.Component{model.Kubelet, model.Containerd} {
		for _, c := range []struct {
			found                        string
			runsWithIt, stopped, refused bool
		}{
			{found: "/etcd.yaml", runsWithIt: true},
			{found: "/etcd.yaml", runsWithIt: true, stopped: true, refused: true},
			{runsWithIt: true, stopped: true},
			{found: "/etcd.yaml", refused: true},
		} {
			have := steptest.Made("cp1 cp2 cp3", "w1")
			seen := examined(have, "cp1", "force-new-cluster", c.found)
			if c.runsWithIt {
				etcd := service.State{Argv: []string{"etcd", "--force-new-cluster"}}
				seen.Facts["cp1"] = inspect.Facts{Services: map[model.Component]service.State{model.Etcd: etcd}}
			}

			h := have.Hosts["cp1"]
			h.Components[model.Etcd].Pod = true
			start := planned{observed: h, during: h, after: h}
			start.during.Components[started].Running = model.Is("")
			if c.stopped {
				start.observed = start.during
			}
			if got := seen.forcesNewCluster("cp1")[0].fails(start); got != c.refused {
				t.Errorf("%s, %+v: refused: %t", started, c, got)
			}
		}
	}
}
