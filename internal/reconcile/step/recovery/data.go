package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// StageData builds the new cluster's data directory next to etcd's current one, so that unreadable data is detected before anything is
// replaced.
type StageData struct{ recovered }

func (s StageData) About() plan.About {
	title := "prepare a new etcd cluster's data from this member's data"
	if !s.Recovery.Own {
		title = "prepare a new etcd cluster's data from the snapshot"
	}
	return plan.About{Kind: "stage-data", Host: s.ID, Title: title, Limit: plan.CopyLimit}
}

// Need implements plan.Step. A copy of data that is still being written would miss the last writes.
func (s StageData) Need(c model.Cluster) error {
	if err := s.chosen(c); err != nil {
		return err
	}
	if !s.Recovery.Own {
		return s.setUp(c)
	}
	if h := c.Hosts[s.ID]; precond.MayRun(&h, model.Etcd) {
		return errors.New("its etcd is still running")
	}
	return s.still(c, "", controlPlane...)
}

func (s StageData) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Recovery.Staged = h.Etcd.Recovery.Staged || !h.Etcd.Recovery.InPlace })
}

// Interim implements plan.Step. The directory appears atomically.
func (s StageData) Interim(*model.Cluster) {}

func (s StageData) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	r := e.Recovery
	args := []string{r.ID, h.Node.Name, e.Goal.Layout.Etcd.PeerURL(h.Node.Address), r.Token, strconv.FormatInt(r.Bump, 10)}
	if _, installed := h.Binaries[e.Goal.Layout.Binary("etcdutl")]; sibling.FirstMember(e) && !installed {
		if err := membership.LinkEtcdTools(ctx, e); err != nil {
			return err
		}
	}
	if r.From != "" {
		path, err := snapshotThere(ctx, e)
		if err != nil {
			return err
		}
		if err := certs.ReadmitKeys(ctx, e); err != nil {
			return err
		}
		args = append(args, path, r.Snapshot)
	}
	out, err := recovering(ctx, e, "etcd-recovery", "prepare the new etcd cluster's data", "stage", args...)
	if err == nil && out == "bare" {
		e.Say("%s: etcd does not start with this data, so only the database file is used: the last writes before it stopped may be missing", s.ID)
	}
	return err
}

// snapshotThere returns the snapshot's path on the survivor, and uploads it if necessary.
func snapshotThere(ctx context.Context, e remote.Env) (string, error) {
	switch r := e.Recovery; {
	case r.Path != "":
		return r.Path, nil
	case r.File != "":
		st, err := os.Stat(r.File)
		if err != nil {
			return "", err
		}
		_, err = e.Host.Upload(ctx, host.Blob{Path: r.File, SHA256: r.Snapshot, Size: st.Size(), Mode: 0o600}, e.Goal.Layout.Own.Restore)
		return e.Goal.Layout.Own.Restore, err
	}
	return "", fmt.Errorf("%s: its data is not ready, and preparing it requires the snapshot %s: run the same restore again",
		e.Host.Name(), e.Recovery.From)
}

// SwapData replaces etcd's data with the staged data. From then on, the old cluster is superseded.
type SwapData struct{ recovered }

func (s SwapData) About() plan.About {
	if s.Recovery.NewHosts.Has(s.ID) {
		return plan.About{Kind: "swap-data", Host: s.ID, Title: "make the new data etcd's data", Irreversible: true}
	}
	return plan.About{Kind: "swap-data", Host: s.ID, Title: "replace etcd's data with the new data",
		Why: "the current data is backed up under " +
			layout.Quorate().Kept, Irreversible: true}
}

func (s SwapData) Need(c model.Cluster) error {
	if err := s.chosen(c); err != nil {
		return err
	}
	e := c.Hosts[s.ID].Etcd
	switch {
	case !e.Recovery.Staged:
		return errors.New("the new data is not ready yet")
	case !s.fenced(e):
		return errors.New("the hosts of the old cluster could still reach it")
	}
	return cmp.Or(s.setUp(c), s.still(c, "", controlPlane...), s.still(c, "", model.Etcd))
}

func (s SwapData) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		r := &h.Etcd.Recovery
		if r.InPlace {
			return
		}
		r.Aside = r.Aside || h.Etcd.Data.Is(true)
		r.InPlace, r.Staged = true, false
		h.Etcd.Data, h.Etcd.Bootstrapped, h.Etcd.DataLost = model.Is(true), model.Is(true), false
		h.Etcd.Damaged = false
	})
}

// Interim implements plan.Step. The old data has been moved aside, and the new data is not in place yet.
func (s SwapData) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Etcd.Recovery.Aside = h.Etcd.Recovery.Aside || h.Etcd.Data.Is(true)
		h.Etcd.Data = model.Is(false)
	})
}

func (s SwapData) Do(ctx context.Context, e remote.Env) error {
	_, err := recovering(ctx, e, "etcd-recovery", "replace etcd's data with the new data", "swap", s.Recovery.ID)
	return err
}

// KeepReplaced moves the data that a recovery replaced to the backup directory, which may be on another disk.
type KeepReplaced struct{ precond.Host }

func (s KeepReplaced) About() plan.About {
	return plan.About{Kind: "keep-replaced", Host: s.ID, Title: "move the replaced etcd data to " + layout.Quorate().Kept,
		Limit: plan.CopyLimit}
}

func (s KeepReplaced) Need(c model.Cluster) error { return s.Reach(c) }

func (s KeepReplaced) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Recovery.Aside = false })
}

func (s KeepReplaced) Interim(*model.Cluster) {}

func (s KeepReplaced) Do(ctx context.Context, e remote.Env) error {
	at, err := recovering(ctx, e, "etcd-keep", "back up the replaced etcd data", "keep")
	if err == nil && at != "" {
		e.Keep("etcd data", at)
	}
	return err
}
