package baseline

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

// settings are the files of a controller manager or scheduler from before a change. A leader with a wrong setting stops the work of the
// whole cluster, and has no data of its own, so these are rolled back. A host stores them until the change is complete, because the harm
// may show only in a later stage, once its process leads.
type settings struct {
	Version string            `json:"version"`
	Files   map[string][]byte `json:"files"`   // by path
	Applied string            `json:"applied"` // the digest of the files that replace them
}

// SaveSettings stores the settings that are about to be replaced on some hosts.
func (c *Checker) SaveSettings(ctx context.Context, ob *observe.Observation, ids []model.HostID) {
	for _, component := range elected {
		changing := lists.Where(ids, func(id model.HostID) bool { return changesOnlySettings(ob, id, component) })
		c.onEach(ctx, ob, changing, "save the settings of "+component.String()+" for a rollback", func(ctx context.Context, h host.Host) error {
			return saveSettings(ctx, c.Engine.EnvOn(ob, model.HostID(h.Name())), component)
		})
	}
}

// DiscardSettings removes a component's saved settings once all hosts have the desired ones. No comparison may be outstanding.
func (c *Checker) DiscardSettings(ctx context.Context, ob *observe.Observation) {
	complete := lists.Where(elected, func(component model.Component) bool { return appliedEverywhere(ob.Have, ob.Goal.Want, component) })
	if len(complete) == 0 {
		return
	}

	c.onEach(ctx, ob, controlPlanes(ob), "remove the settings that were saved for a rollback", func(ctx context.Context, h host.Host) error {
		return removeFiles(ctx, h, lists.Map(complete, ob.Goal.Layout.Own.SavedSettings)...)
	})
}

// appliedEverywhere is false while a host is unreachable, because it may still lead with the old settings, and so hide the harm.
func appliedEverywhere(have, want model.Cluster, component model.Component) bool {
	return !slices.ContainsFunc(want.IDs(), func(id model.HostID) bool {
		is, desired := have.Hosts[id], want.Hosts[id]
		applied := is.Up() && model.Same(is.Components[component].Disk, desired.Components[component].Disk)
		return desired.Runs(component) && !applied
	})
}

// RollBack restores the saved settings of the components that are among the losses, and returns a line for each.
func (c *Checker) RollBack(ctx context.Context, ob *observe.Observation, lost []Problem) (report []string) {
	if duringOtherOperation(ob) {
		return nil
	}

	for _, component := range elected {
		isLost := func(p Problem) bool { return p.Name == component.String() || p.Name == electionName(component) }
		if !slices.ContainsFunc(lost, isLost) {
			continue
		}

		for _, id := range lists.Where(ob.Goal.Want.IDs(), func(id model.HostID) bool { return ob.Goal.Want.At(id).Runs(component) }) {
			if !ob.Have.Hosts[id].Up() {
				c.Engine.Say("warning: %s could not be queried, so any new settings of its %s stay in place", id, component)
			}
			c.onEach(ctx, ob, []model.HostID{id}, "roll back "+component.String(), func(ctx context.Context, _ host.Host) error {
				restored, err := restoreSettings(ctx, c.Engine.EnvOn(ob, id), component)
				if restored {
					report = append(report, fmt.Sprintf("%s on %s is restarting with its previous settings", component, id))
				}
				return err
			})
		}
	}
	return report
}

func duringOtherOperation(ob *observe.Observation) bool {
	return slices.ContainsFunc(ob.Unfinished(), func(u observe.Unfinished) bool { return u.Progress != observe.Unverified })
}

func controlPlanes(ob *observe.Observation) []model.HostID {
	return lists.Where(ob.LoggedIn(), func(id model.HostID) bool { return ob.Goal.Want.Hosts[id].Roles.Has(model.ControlPlane) })
}

// changesOnlySettings leaves out upgrades and unfinished operations, after which the old files may no longer work.
func changesOnlySettings(ob *observe.Observation, id model.HostID, component model.Component) bool {
	have, want := ob.Have.At(id), ob.Goal.Want.At(id)
	if !have.Runs(component) || !want.Runs(component) || ob.Goal.Host(id).Services[component].IsAdopted() {
		return false
	}

	is, desired := have.Components[component], want.Components[component]
	return model.Differs(is.Disk, desired.Disk) && is.Version == desired.Version && !duringOtherOperation(ob)
}

// filesOf returns a service's configuration files, and last its unit or manifest.
func filesOf(s *service.Service) []host.File {
	files := lists.Map(s.Files, func(f service.File) host.File { return f.File })
	return append(files, host.File{Path: s.Path(), Mode: 0o600})
}

// loadSettings returns no files unless the host has a valid record for the desired version.
func loadSettings(ctx context.Context, e remote.Env, component model.Component) (settings, error) {
	none := settings{Version: e.Goal.Want.Hosts[e.ID()].Components[component].Version}
	text, err := e.Host.ReadFile(ctx, e.Goal.Layout.Own.SavedSettings(component))
	if errors.Is(err, fs.ErrNotExist) {
		return none, nil
	}

	var saved settings
	if err != nil || json.Unmarshal(text, &saved) != nil || saved.Version != none.Version {
		return none, err
	}
	return saved, nil
}

// saveSettings keeps the files that an interrupted run has saved, because the current ones were never seen to work.
func saveSettings(ctx context.Context, e remote.Env, component model.Component) error {
	saved, err := loadSettings(ctx, e, component)
	if err == nil && saved.Files == nil {
		saved.Files, err = readExisting(ctx, e.Host, filesOf(e.Goal.Host(e.ID()).Services[component]))
	}
	if err != nil {
		return err
	}

	saved.Applied = e.Goal.Want.Hosts[e.ID()].Components[component].Disk.Or("")
	return writeRecord(ctx, e.Host, e.Goal.Layout.Own.SavedSettings(component), saved)
}

func readExisting(ctx context.Context, h host.Host, files []host.File) (map[string][]byte, error) {
	found := map[string][]byte{}
	for _, file := range files {
		content, err := h.ReadFile(ctx, file.Path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found[file.Path] = content
	}
	return found, nil
}

var errChangedSince = errors.New("its settings are not those that were to be applied")

// restoreSettings requires the settings that the change has written. Of an adopted manifest, only the cluster file's flags are compared.
func restoreSettings(ctx context.Context, e remote.Env, component model.Component) (restored bool, _ error) {
	saved, err := loadSettings(ctx, e, component)
	if saved.Files == nil {
		return false, err
	}
	if !e.Have.Hosts[e.ID()].Components[component].Disk.Is(saved.Applied) {
		return false, errChangedSince
	}

	desired := e.Goal.Host(e.ID()).Services[component]
	var files []host.File
	for _, file := range filesOf(desired) {
		if content, ok := saved.Files[file.Path]; ok {
			file.Content = content
			files = append(files, file)
		}
	}

	if err := remote.Write(ctx, e, files); err != nil {
		return false, err
	}
	if err := service.MakeCopies(ctx, e.Host, []*service.Service{desired}); err != nil {
		return false, err
	}
	if err := service.Apply(ctx, e.Host, []service.Job{{Service: *desired, Change: service.Restart}}); err != nil {
		return false, err
	}

	_ = removeFiles(ctx, e.Host, e.Goal.Layout.Own.SavedSettings(component)) // a leftover only repeats the current files
	return true, nil
}
