package step

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/addon"
)

// Mark writes the marker files on an adopted host, which record its cluster and that its etcd is bootstrapped. It runs with the first
// change to the cluster.
type Mark struct{ on }

func (s Mark) About() plan.About {
	return plan.About{Kind: "mark", Host: s.ID, Title: "write the cluster marker file", Why: "it was adopted; this changes nothing else"}
}

func (s Mark) Need(c model.Cluster) error { return s.Reach(c) }

func (s Mark) Effect(c *model.Cluster) {
	c.Edit(s.ID, marked)
}

func marked(h *model.Host) {
	h.Marked, h.Clean = model.Is(true), model.Is(false)
	if h.Etcd.Data.Is(true) {
		h.Etcd.Bootstrapped = model.Is(true)
	}
}

// Interim implements plan.Step. The marker file is written atomically.
func (s Mark) Interim(*model.Cluster) {}

func (s Mark) Do(ctx context.Context, e remote.Env) error { return remote.Write(ctx, e, marks(e)) }

// MarkHost runs the step Mark outside a plan.
func MarkHost(ctx context.Context, e remote.Env, id model.HostID) error {
	return Mark{onHost(id, nil)}.Do(ctx, e)
}

// marks returns a host's marker files. The cluster's marker file is last.
func marks(e remote.Env) (files []host.File) {
	own := e.Goal.Layout.Own
	if e.Have.Hosts[e.ID()].Etcd.Data.Is(true) {
		files = append(files, host.File{Path: own.Bootstrapped, Mode: 0o644})
	}
	return append(files, host.File{Path: own.Marker, Content: []byte(e.Goal.Want.Name + "\n"), Mode: 0o644})
}

// mark proposes Mark for the hosts of an adopted cluster that have cluster components. A new host gets its marker file with its system
// settings.
func mark(have, want model.Cluster) (out []plan.Step) {
	for _, id := range have.IDs() {
		h := have.Hosts[id]
		if h.Unlisted {
			continue
		}
		if w, wanted := want.Hosts[id]; h.Marked.Is(false) && (!wanted || model.Same(h.System, w.System)) && (wanted || h.Clean.Is(false)) {
			out = append(out, Mark{hostOf(want, id)})
		}
	}
	return out
}

// firstChange holds back the steps that take over an adopted cluster (marker files, RBAC bindings and the stored cluster file) until
// there is some other change to make.
func firstChange(rules ...plan.Rule) plan.Rule {
	return func(have, want model.Cluster) (out []plan.Step) {
		for _, rule := range append(slices.Clone(rules), mark) {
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
			_, timer := s.(InstallAgent)
			_, id := s.(RecordID)
			return !comesAlong(s) && !timer && !id
		})
	})
}

func comesAlong(s plan.Step) bool {
	switch s := s.(type) {
	case Mark:
		return true
	case Addon:
		return s.Name == goal.ClusterAddon || s.Name == addon.AddonRBAC
	}
	return false
}
