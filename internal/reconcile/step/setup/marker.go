package setup

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// Mark writes the marker files on an adopted host, which record its cluster and that its etcd is bootstrapped. It runs with the first
// change to the cluster.
type Mark struct{ precond.Host }

func (s Mark) About() plan.About {
	return plan.About{Kind: "mark", Host: s.ID, Title: "write the cluster marker file", Why: "it was adopted; this changes nothing else"}
}

func (s Mark) Need(c model.Cluster) error { return s.Reach(c) }

func (s Mark) Effect(c *model.Cluster) {
	c.Edit(s.ID, SetMarked)
}

func SetMarked(h *model.Host) {
	h.Marked, h.Clean = model.Is(true), model.Is(false)
	if h.Etcd.Data.Is(true) {
		h.Etcd.Bootstrapped = model.Is(true)
	}
}

// Interim implements plan.Step. The marker file is written atomically.
func (s Mark) Interim(*model.Cluster) {}

func (s Mark) Do(ctx context.Context, e remote.Env) error { return remote.Write(ctx, e, marks(e)) }

// marks returns a host's marker files. The cluster's marker file is last.
func marks(e remote.Env) (files []host.File) {
	own := e.Goal.Layout.Own
	if e.Have.Hosts[e.ID()].Etcd.Data.Is(true) {
		files = append(files, host.File{Path: own.Bootstrapped, Mode: 0o644})
	}
	return append(files, host.File{Path: own.Marker, Content: []byte(e.Goal.Want.Name + "\n"), Mode: 0o644})
}

// MarkRule proposes Mark for the hosts of an adopted cluster that have cluster components. A new host gets its marker file with its system
// settings.
func MarkRule(have, want model.Cluster) (out []plan.Step) {
	for _, id := range have.IDs() {
		h := have.Hosts[id]
		if h.Unlisted {
			continue
		}
		if w, wanted := want.Hosts[id]; h.Marked.Is(false) && (!wanted || model.Same(h.System, w.System)) && (wanted || h.Clean.Is(false)) {
			out = append(out, Mark{precond.HostOf(want, id)})
		}
	}
	return out
}
