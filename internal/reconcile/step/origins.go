package step

import (
	"cmp"
	"context"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// hands holds the parts of setting up a host that depend on the cluster's origin.
type hands struct {
	programs func(Binaries, context.Context, Env, *goal.Host) error
	// carry checks a new host, and reads the files that it needs from another one.
	carry func(on, context.Context, Env, *goal.Host) ([]host.File, error)
	// signalsPods means that a static pod is restarted by ending its process.
	signalsPods bool
}

func handsOf(e Env) hands {
	return [model.NumOrigins]hands{
		model.OwnUnits:   {Binaries.install, carryNothing, false},
		model.OwnPods:    {Binaries.install, carryNothing, false},
		model.FoundPods:  {Binaries.withPlugins, on.volumes, true},
		model.FoundUnits: {Binaries.alike, onlyResolve, false},
	}[e.Goal.Layout.Origins[model.Kubelet]]
}

func carryNothing(on, context.Context, Env, *goal.Host) ([]host.File, error) { return nil, nil }

func onlyResolve(o on, ctx context.Context, e Env, _ *goal.Host) ([]host.File, error) {
	return nil, o.resolves(ctx, e)
}

// tenancy holds the parts of setting up and cleaning up a host that depend on its own origin.
type tenancy struct {
	settle func(System, context.Context, Env, *goal.Host) error
	title  func(wrong string) (title, why string) // the title and reason of the step System
	clean  func() string                          // the cleanup script
	left   string                                 // describes what the cleanup leaves in place
	// keepsRole means that its role cannot change, because a cleanup leaves too much for it to rejoin as a new host.
	keepsRole bool
}

var origins = [model.NumOrigins]tenancy{
	model.OwnUnits: owner, model.OwnPods: owner,
	model.FoundPods: guest(cleanFound), model.FoundUnits: guest(cleanUnits), model.Elsewhere: guest(cleanFound),
}

var owner = tenancy{settle: System.settings, clean: cleanOwn, title: func(wrong string) (string, string) {
	return "apply system settings", cmp.Or(wrong, "kernel modules, sysctls, cluster host names")
}}

func guest(clean func() string) tenancy {
	return tenancy{settle: System.names, clean: clean, keepsRole: true, left: "; its runtime, packages and pod network are left in place " +
		"and listed",
		title: func(string) (string, string) { return "add the cluster's host names to " + goal.HostsPath, "" }}
}

// cleanScript returns a host's cleanup script. A cloned host is cleaned up like its original.
func cleanScript(at layout.Layout, of model.Origin) string {
	if at.Origins.Cloned(model.Kubelet) {
		of = model.FoundUnits
	}
	etcd := "end_etcd_unit() { :; }\nkeep_etcd_unit() { :; }\n"
	if at.PKI.EtcdUnit {
		etcd = cleanEtcdText
	}
	return at.Script(etcd + origins[of].clean())
}
