package etcdadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// BackUp has the hosts' maintenance timers upload a snapshot and the keys now. If one host fails, it tries the next.
func (g *Guard) BackUp(ctx context.Context) (made agent.Backup, err error) {
	to := g.Seen.Goal.File.Spec.Backup()
	if to == nil {
		return made, refused("the cluster file has no spec.keep.backup", "add it and run quorate apply, or save a snapshot on this "+
			"machine: quorate etcd snapshot save --with-keys --to FILE")
	} else if err := g.requireIdentity(); err != nil {
		return made, err
	}
	made.Location = to.Location()
	ready := lists.Where(g.Seen.LoggedIn(), func(id model.HostID) bool {
		return g.Seen.Goal.Host(id) != nil && g.Seen.Facts[id].Agent.Report.Backup.Location == made.Location
	})
	if len(ready) == 0 {
		return made, refused(fmt.Sprintf("no host that could be queried is set up for backups to %s%s", made.Location, g.queryFailures()),
			"run quorate apply")
	}
	var failures []error
	storage := ""
	for _, id := range ready {
		node := g.Seen.Goal.Host(id).Node
		if !(made.Snapshot == "" && node.Etcd && g.healthy(id) && !g.corrupt(id)) && !(made.Keys == "" && node.ControlPlane) {
			continue
		}
		if err := g.backUpOn(ctx, id, &made, &storage); ctx.Err() != nil {
			return made, ctx.Err()
		} else if err != nil {
			failures = append(failures, err)
		}
	}
	if made.Snapshot == "" || made.Keys == "" {
		lacking := "a snapshot"
		if made.Snapshot != "" {
			lacking = "the keys"
		}
		return made, fmt.Errorf("the backup is not complete, because it lacks %s:\n%w", lacking,
			cmp.Or(errors.Join(failures...), errors.New("no healthy host can upload it; run quorate status for details")))
	}
	for _, failure := range failures {
		g.Say("warning: %v", failure)
	}
	return made, nil
}

// backUpOn adds what one host uploads to a backup, whose parts are on the storage with that ID.
func (g *Guard) backUpOn(ctx context.Context, id model.HostID, made *agent.Backup, storage *string) error {
	g.Say("%s: backing up to %s", id, made.Location)
	out, err := host.Output(ctx, g.Hosts[id], host.Script{What: "back up", Text: g.Seen.Goal.Layout.Script("$AT_KEEP_PROGRAM keep back-up")})
	if exit, is := errors.AsType[*host.ExitError](err); is && strings.Contains(exit.Stderr, `"back-up"`) {
		return fmt.Errorf("%s: its maintenance timer is from an earlier release; run quorate apply to update it", id)
	} else if err != nil {
		return err
	}
	var a agent.Attempt
	if err := json.Unmarshal([]byte(out), &a); err != nil {
		return fmt.Errorf("%s: could not read the result of its backup: %w", id, err)
	} else if a.Location != made.Location {
		return fmt.Errorf("%s: it backs up to %s; run quorate apply", id, plain.Line(a.Location))
	}
	if a.Uploaded.OnRootFS {
		g.Say("warning: %s: %s", id, a.Uploaded.RootFSWarning())
	}
	if made.Keys+made.Snapshot == "" || a.Keys != "" && a.Snapshot != "" {
		*made, *storage = agent.Backup{Location: made.Location}, a.Uploaded.Storage
	} else if a.Keys+a.Snapshot != "" && a.Uploaded.Storage != *storage {
		return fmt.Errorf("%s: %s is not the same storage as on the host that uploaded the rest; mount that there", id, made.Location)
	}
	if made.Keys = cmp.Or(made.Keys, plain.Line(a.Keys)); made.Snapshot == "" {
		made.Snapshot, made.Revision = plain.Line(a.Snapshot), a.Revision
	}
	if node := g.Seen.Goal.Host(id).Node; node.ControlPlane && a.Keys == "" || node.Etcd && a.Snapshot == "" {
		return fmt.Errorf("%s: %s", id, plain.Line(strings.Join(a.Problems, "; ")))
	}
	return nil
}
