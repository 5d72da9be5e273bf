package service

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	ctx, at := t.Context(), layout.Kubeadm()
	at.Origins = model.AllOf(model.FoundUnits)
	pods := Pods(at)
	unit := Service{Name: "etcd", User: "etcd", OOMScore: -999, Copies: []Copy{{From: "/a", To: "/b"}}}
	pod := Service{Name: "etcd", Kind: pods}
	watched := []Watch{{Name: "etcd", Silent: true}}
	probe := host.NewFrames().Shell()
	for name := range ProbeVars(nil) {
		probe += name + "=\n"
	}
	sent := hosttest.Scripts(t, func(h host.Host) {
		Apply(ctx, h, []Job{{unit, Restart}, {pod, Restart}})
		SetOverridesAside(ctx, h, unit)
		RefreshCopies(ctx, h, []*Service{&unit})
		AdjustOOMScores(ctx, h, at, []*Service{&unit})
		Await(ctx, h, at, watched, time.Second)
	})
	shelltest.Check(t, append(sent,
		probe+at.Script(ProbeScript(watched, "")+OverridesScript),
		Script(at, "stop_services etcd"),
		at.Script(ConfigFiles), at.Script(DigestScript), at.Script(LogsScript),
		pods.signal("etcd"), pods.RetryWhenTerminated(),
		// The scripts above contain these two only as quoted arguments.
		pods.workloads()+podRetry, pods.workloads()+freeKubelet,
	)...)
}
