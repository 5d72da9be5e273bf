package timer

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

func RecorderRule(have *model.Host, at precond.Host, _ model.Cluster) []plan.Step {
	if !have.Up() || have.Recorder == at.Want.Recorder {
		return nil
	}
	return []plan.Step{InstallRecorder{at, have.Recorder}}
}

// InstallRecorder installs, changes or removes the service that records the history of etcd.
type InstallRecorder struct {
	precond.Host
	was model.Installed
}

func (s InstallRecorder) About() plan.About {
	about := plan.About{Kind: "history", Host: s.ID, Title: "install the history recorder", Limit: plan.DownloadLimit}
	switch {
	case !s.Want.Recorder.Valid:
		about.Title, about.Why = "remove the history recorder", "its recordings stay in "+layout.Quorate().Keep.History
	case s.was.Digest == s.Want.Recorder.Digest:
		about.Title, about.Why = "start the history recorder", "it is stopped or disabled"
	case s.was.Digest != "":
		about.Title, about.Why = "update the history recorder", "its settings or quorate itself have changed"
	}
	return about
}

func (s InstallRecorder) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil || !s.Want.Recorder.Valid {
		return err
	}
	if c.Hosts[s.ID].Agent != s.Want.Agent {
		return errors.New("its maintenance timer must be installed first")
	}
	return canBackUp(s.Host, c)
}

func (s InstallRecorder) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Recorder = s.Want.Recorder })
}

func (s InstallRecorder) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Recorder.Valid = false })
}

//go:embed startrecorder.sh
var startRecorder string

func (s InstallRecorder) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	run := func(name, text string) (string, error) {
		return remote.Sh(ctx, e, name, e.Goal.Layout.Script(Script+text))
	}
	if _, err := run("remove the history recorder", "remove_recorder"); err != nil || !s.Want.Recorder.Valid {
		return err
	}
	if err := remote.Write(ctx, e, e.Goal.RecorderFiles(h)); err != nil {
		return err
	}
	text, err := run("start the history recorder", "mkdir -p -m 700 $AT_HISTORY_DIR\n"+startRecorder)
	if err != nil {
		return err
	}
	var report agent.Recording
	if json.Unmarshal([]byte(text), &report) == nil && report.Problem != "" {
		e.Say("warning: %s: the history recorder is not recording yet: %s", s.ID, report.Problem)
	}
	if err := runTimer(ctx, e); err != nil {
		return err
	}
	_, err = run("enable the history recorder", `systemctl enable -q "${AT_HISTORY_UNIT##*/}"`) // last, because this marks the step as done
	return err
}
