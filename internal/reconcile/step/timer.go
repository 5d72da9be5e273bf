package step

import (
	"context"
	_ "embed"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
)

//go:embed timer.sh
var keeperText string

func keeper(have *model.Host, at on, _ model.Cluster) []plan.Step {
	if !have.Up() || have.Agent == at.Want.Agent {
		return nil
	}
	return []plan.Step{InstallAgent{at, have.Agent}}
}

// InstallAgent installs, changes or removes the timer of quorate keep.
type InstallAgent struct {
	on
	was model.Installed
}

func (s InstallAgent) About() plan.About {
	about := plan.About{Kind: "keep", Host: s.ID, Title: "install the maintenance timer", Limit: plan.DownloadLimit}
	switch {
	case !s.Want.Agent.Valid:
		about.Title, about.Why = "remove the maintenance timer", "its snapshots are kept"
	case s.was.Digest == s.Want.Agent.Digest:
		about.Why = "it is disabled, or its binary is missing"
	case s.was.Digest != "":
		about.Why = "its settings, the hosts or quorate itself have changed"
	}
	return about
}

func (s InstallAgent) Need(c model.Cluster) error {
	if err := s.Prepared(c); err != nil {
		return err
	}
	if c.Hosts[s.ID].Marked.Is(false) {
		return errors.New("its marker file must be written first")
	}
	first := model.Kubelet
	if !s.Want.Roles.Node() {
		first = model.Etcd
	}
	if h := c.Hosts[s.ID]; s.Want.Agent.Valid && !h.Runs(first) {
		return fmt.Errorf("its %s is not running yet", first)
	}
	return nil
}

func (s InstallAgent) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Agent = s.Want.Agent })
}

func (s InstallAgent) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Agent.Valid = false })
}

func (s InstallAgent) Do(ctx context.Context, e Env) error {
	h, err := s.goal(e)
	if err != nil {
		return err
	}
	run := func(text string, args ...string) error {
		_, err := sh(ctx, e, "", e.Goal.Layout.Script(keeperText+text), args...)
		return err
	}
	if !s.Want.Agent.Valid {
		return run("no_keeper")
	}
	where, err := place(ctx, e, []artifact.File{h.Built.Binary(artifact.AgentBinary)})
	if err != nil {
		return err
	}
	// The timer is started last: by that the step counts as done.
	if err := run(labelScript+`systemctl stop "${AT_KEEP_TIMER##*/}" "${AT_KEEP_SERVICE##*/}" 2>/dev/null || true
no_extras; (umask 022; mkdir -p "${AT_KEEP_PROGRAM%/*}"); ln -sfn "$1" $AT_KEEP_PROGRAM`, where[artifact.AgentBinary]); err != nil {
		return err
	}
	if err := write(ctx, e, e.Goal.AgentFiles(h)); err != nil {
		return err
	}
	return run(`systemctl enable -q --now "${AT_KEEP_TIMER##*/}"`)
}
