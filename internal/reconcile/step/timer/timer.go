package timer

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed timer.sh
var Script string

func Rule(have, want model.Cluster) []plan.Step {
	kubernetes := ""
	for _, id := range want.Critical() {
		kubernetes = cmp.Or(kubernetes, want.At(id).Components[model.APIServer].Version)
	}
	return precond.EachHost(func(h *model.Host, at precond.Host, _ model.Cluster) []plan.Step {
		if !h.Up() || h.Agent == at.Want.Agent {
			return nil
		}
		return []plan.Step{InstallAgent{at, h.Agent, at.Want.Agent.Valid && h.LacksEtcdCAKey, kubernetes}}
	})(have, want)
}

// InstallAgent installs, changes or removes the maintenance timer.
type InstallAgent struct {
	precond.Host
	was        model.Installed
	copiesKey  bool   // the timer reads only its own host's files, and needs etcd's CA key for renewals and backups
	kubernetes string // the version with which it will label backups
}

func (s InstallAgent) About() plan.About {
	about := plan.About{Kind: "keep", Host: s.ID, Title: "install the maintenance timer", Limit: plan.DownloadLimit}
	switch {
	case !s.Want.Agent.Valid:
		about.Title, about.Why = "remove the maintenance timer", "its snapshots are kept"
	case s.was.Digest == s.Want.Agent.Digest:
		about.Why = "it is disabled, or its binary is missing"
	case s.was.Digest != "" && s.Want.BackupTo != "":
		about.Why = "the cluster file or quorate itself has changed"
	case s.was.Digest != "":
		about.Why = "its settings, the hosts or quorate itself have changed"
	}
	if s.copiesKey {
		about.Title += " with a copy of etcd's CA key"
	}
	if s.Want.Agent.Valid && s.Want.BackupTo != "" {
		about.Title += ", and back up to " + s.Want.BackupTo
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
	h, first := c.Hosts[s.ID], model.Kubelet
	switch roles := s.Want.Roles; {
	case !s.Want.Agent.Valid && h.Recorder.Digest != "":
		return errors.New("its history recorder must be removed first")
	case !s.Want.Agent.Valid:
		return nil
	case !roles.Node() && roles.Has(model.EtcdHost):
		first = model.Etcd
	case !roles.Node():
		first = model.APIServer
	}
	if !h.Runs(first) {
		return fmt.Errorf("its %s is not running yet", first)
	}
	if s.Want.BackupTo == "" {
		return nil
	}
	// The timer labels backups with the version in its configuration, and takes a snapshot when that changes.
	for _, id := range c.Critical() {
		is := c.Hosts[id].Components[model.APIServer].Version
		if is != "" && s.kubernetes != "" && is != s.kubernetes && c.Hosts[id].Up() {
			return fmt.Errorf("the API server on %s does not run %s yet", id, s.kubernetes)
		}
	}
	return canBackUp(s.Host, c)
}

// canBackUp returns nil once a run of the timer on the host would back up a working cluster.
func canBackUp(o precond.Host, c model.Cluster) error {
	switch h := c.Hosts[o.ID]; {
	case o.Want.Roles.Has(model.EtcdHost) && (!h.Runs(model.Etcd) || !h.Etcd.Member.Is(model.Voter)):
		return errors.New("its etcd member is not a running voter yet")
	case o.Want.Roles.Has(model.ControlPlane) && !h.Runs(model.APIServer):
		return errors.New("its API server is not running yet")
	case len(c.Serving()) == 0:
		return errors.New(c.NoAPI())
	}
	return nil
}

func (s InstallAgent) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Agent, h.LacksEtcdCAKey = s.Want.Agent, h.LacksEtcdCAKey && !s.copiesKey })
}

func (s InstallAgent) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Agent.Valid = false })
}

func (s InstallAgent) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	run := func(name, text string, args ...string) error {
		_, err := remote.Sh(ctx, e, name, e.Goal.Layout.Script(Script+text), args...)
		return err
	}
	if !s.Want.Agent.Valid {
		return run("remove the maintenance timer", "remove_timer")
	}
	where, err := remote.Place(ctx, e, []artifact.File{h.Built.Binary(artifact.AgentBinary)})
	if err != nil {
		return err
	}
	// The timer is started last, because that marks the step as done.
	if err := run("install the timer's binary",
		remote.LabelScript+`systemctl stop "${AT_KEEP_TIMER##*/}" "${AT_KEEP_SERVICE##*/}" 2>/dev/null || true
remove_extras; (umask 022; mkdir -p "${AT_KEEP_PROGRAM%/*}"); ln -sfn "$1" $AT_KEEP_PROGRAM`, where[artifact.AgentBinary]); err != nil {
		return err
	}
	var keys []host.File
	if at := e.Goal.Layout.PKI; s.copiesKey && e.Shared != nil {
		keys = lists.Where(e.Shared.Files(at), func(f host.File) bool { return f.Path == at.EtcdCA.Key })
	}
	if err := remote.Write(ctx, e, append(keys, e.Goal.AgentFiles(h)...)); err != nil {
		return err
	}
	// If the recorder is about to start, its step takes the snapshot: history can only be replayed onto a later one.
	if s.Want.BackupTo != "" && (!s.Want.Recorder.Valid || e.Have.Hosts[s.ID].Recorder == s.Want.Recorder) {
		if err := runTimer(ctx, e); err != nil {
			return err
		}
	}
	return run("start the maintenance timer", `systemctl enable -q --now "${AT_KEEP_TIMER##*/}"`)
}

// runTimer runs the timer's service once. A backup that fails does not fail the step, because a location that is down must not
// stop a change to the cluster; the timer tries again, and status reports it until then.
func runTimer(ctx context.Context, e remote.Env) error {
	text, err := remote.Sh(ctx, e, "run the maintenance timer", e.Goal.Layout.Script(`systemctl daemon-reload
status=0; timeout 300 systemctl start "${AT_KEEP_SERVICE##*/}" 2>/dev/null || status=$?
[ $status = 124 ] || cat $AT_KEEP_REPORT 2>/dev/null || true`))
	if err != nil {
		return err
	}
	var report agent.Report
	if json.Unmarshal([]byte(text), &report) != nil {
		e.Say("%s: the maintenance timer has not reported a backup yet; check it later with quorate status", e.Host.Name())
	}
	for _, problem := range report.BackupFailures() {
		e.Say("warning: %s: the maintenance timer %s; it tries again every minute", e.Host.Name(), problem)
	}
	if report.Backup.OnRootFS {
		e.Say("warning: %s: %s", e.Host.Name(), report.Backup.RootFSWarning())
	}
	return nil
}

// BackUpKeys uploads a control plane node's keys, if its timer is set up for complete backups.
func BackUpKeys(ctx context.Context, e remote.Env) error {
	_, err := remote.Sh(ctx, e, "back up the keys", e.Goal.Layout.Script(`[ ! -f $AT_BACKUP_CLUSTER_FILE ] || $AT_KEEP_PROGRAM keep upload-keys`))
	return err
}
