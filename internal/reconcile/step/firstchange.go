package step

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/setup"
	"quorate.dev/quorate/internal/reconcile/step/timer"
	"quorate.dev/quorate/internal/render/addon"
)

// firstChange holds back the steps that take over an adopted cluster (marker files, RBAC bindings and the stored cluster file) until
// there is some other change to make.
func firstChange(rules ...plan.Rule) plan.Rule {
	return func(have, want model.Cluster) (out []plan.Step) {
		for _, rule := range append(slices.Clone(rules), setup.MarkRule) {
			out = append(out, rule(have, want)...)
		}
		if have.Addons[goal.ClusterAddon].Not(model.Installed{}) || len(have.Unmarked()) == 0 {
			return out
		}
		if marked := slices.ContainsFunc(have.IDs(), func(id model.HostID) bool { return have.Hosts[id].Marked.Is(true) }); marked {
			return out
		}
		if slices.ContainsFunc(out, func(s plan.Step) bool { return !comesAlong(s) && !plan.Done(s, have) }) {
			return out
		}
		return nil
	}
}

// OnlyRecords reports whether a plan changes nothing but quorate's own marker files, bindings, timer and copy of the cluster file.
func OnlyRecords(p plan.Plan) bool {
	return !slices.ContainsFunc(p.Stages, func(st plan.Stage) bool {
		return slices.ContainsFunc(st.Steps, func(s plan.Step) bool {
			_, timer := s.(timer.InstallAgent)
			_, id := s.(certs.RecordID)
			return !comesAlong(s) && !timer && !id
		})
	})
}

func comesAlong(s plan.Step) bool {
	switch s := s.(type) {
	case setup.Mark:
		return true
	case addons.Addon:
		return s.Name == goal.ClusterAddon || s.Name == addon.AddonRBAC
	}
	return false
}
