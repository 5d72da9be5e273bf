package upgrade

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

const schedulerManifest = `kind: Pod
spec:
  containers:
  - command: [kube-scheduler, --config=/in/config.yaml]
    volumeMounts: [{name: file, mountPath: /in/config.yaml}, {name: directory, mountPath: /in}]
  volumes: [{name: file, hostPath: {path: /etc/beta1}}, {name: directory, hostPath: {path: /other}}]
`

func TestConfigFileVersions(t *testing.T) {
	h := hosttest.New("w1")
	h.Put("/etc/beta1", "apiVersion: kubescheduler.config.k8s.io/v1beta1")
	h.Put("/etc/beta3", `{"apiVersion": "kubescheduler.config.k8s.io/v1beta3"}`)
	h.Put("/other/stable", "apiVersion: kubescheduler.config.k8s.io/v1")
	h.Put("/proc/7/cwd/audit", "apiVersion: audit.k8s.io/v1beta1")

	var api answers
	sources := Sources{Get: api.get, On: func(model.HostID) host.Host { return h }}
	pod := func(flags map[string]string) func(*observe.Observation) {
		return theirs(model.Scheduler, service.Service{Kind: service.AdoptedPods{}, Made: &service.Made{Flags: flags}},
			service.State{Manifest: schedulerManifest})
	}
	unit := func(component model.Component, flag string) func(*observe.Observation) {
		return theirs(component, service.Service{Kind: service.Adopted{}}, service.State{PID: 7, Argv: []string{component.String(), flag}})
	}

	for name, c := range map[string]struct {
		from    string
		change  func(*observe.Observation)
		blocked release.Since
		says    string
	}{
		"mounted file":    {"v1.21.14", pod(nil), 23, "once the cluster has reached 1.22"},
		"overridden flag": {"v1.25.3", pod(map[string]string{"config": "/in/stable"}), 0, ""},
		"unit":            {"v1.25.3", unit(model.Scheduler, "--config=/etc/beta3"), 29, "/etc/beta3 on w1"},
		"relative path":   {"v1.21.14", unit(model.APIServer, "--audit-policy-file=audit"), 24, "fix: convert the file to audit.k8s.io/v1,"},
		"no flag":         {"v1.21.14", unit(model.Scheduler, "--v=2"), 0, ""},
		"unreadable":      {"v1.28.3", unit(model.Scheduler, "--config=/missing"), 0, "could not be checked"},
		"no need to read": {"v1.29.3", unit(model.Scheduler, "--config=/missing"), 0, ""},
	} {
		ob := oldCluster(c.from)
		c.change(ob)
		r := Run(t.Context(), ob, release.Target{Kubernetes: "v1.35.4", Etcd: "3.6.6"}, sources)
		r.Findings = lists.Where(r.Findings, func(f finding.Finding) bool { return f.Check == "flags" })

		text := finding.Text(r.Findings)
		reported := len(r.Findings) > 0
		if r.FirstBlocked(Overrides{}, false) != c.blocked || reported != (c.says != "") || !strings.Contains(text, c.says) {
			t.Errorf("%s: want %d blocked and %q, got\n%s", name, c.blocked, c.says, text)
		}
	}
}
