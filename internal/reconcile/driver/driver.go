package driver

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/driver/editpod"
	"quorate.dev/quorate/internal/reconcile/driver/editproxy"
	"quorate.dev/quorate/internal/reconcile/driver/editunit"
	"quorate.dev/quorate/internal/reconcile/driver/kubeadmpod"
	"quorate.dev/quorate/internal/reconcile/driver/unit"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

// drivers has the driver of each method.
var drivers = [goal.NumMethods]change.Func{
	goal.EditProxy:  editproxy.Apply,
	goal.EditUnit:   editunit.Apply,
	goal.EditPod:    editpod.Apply,
	goal.KubeadmPod: kubeadmpod.Apply,
	goal.RenderUnit: unit.Apply,
}

// Apply hands each component to the driver that the goal has chosen for it. It changes nothing if one has no driver.
func Apply(ctx context.Context, e remote.Env, r change.Request) error {
	h, err := e.Desired(e.ID())
	if err != nil {
		return err
	}
	var sets [goal.NumMethods][]model.Component
	for _, v := range r.Set {
		method := h.Methods[v]
		// A kubelet whose static pods are upgraded with it restarts only once, after their manifests have changed.
		if pod, found := lists.Find(r.Set, func(v model.Component) bool { return r.Want.Components[v].Pod }); found && v == model.Kubelet {
			method = h.Methods[pod]
		}
		if drivers[method] == nil {
			return fmt.Errorf("according to the file, quorate does not manage %s on %s", v, e.ID())
		}
		sets[method] = append(sets[method], v)
	}
	if err := change.CheckFlags(ctx, e, r); err != nil {
		return err
	}
	for method, set := range sets {
		if r.Set = set; len(set) == 0 {
			continue
		}
		if err := drivers[method](ctx, e, r); err != nil {
			return err
		}
	}
	return nil
}
