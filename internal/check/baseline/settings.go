package baseline

import (
	"context"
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
// whole cluster, and has no data of its own, so these are rolled back.
type settings struct {
	Host      model.HostID      `json:"host"`
	Component string            `json:"component"`
	Files     map[string]string `json:"files"`   // by path
	Applied   string            `json:"applied"` // the digest of the files that replace them
}

// SaveSettings adds the settings that this run replaces to a baseline. Those of earlier stages are included, because a wrong one may
// show only once its process leads.
func (c *Checker) SaveSettings(ctx context.Context, ob *observe.Observation, b *Baseline) {
	isOther := func(id model.HostID) bool { return !ob.Have.Hosts[id].Roles.Has(model.ControlPlane) }
	for _, id := range b.Hosts {
		for _, component := range elected {
			if !changesOnlySettings(ob, id, component) {
				continue
			}

			saved, err := readSettings(ctx, c.host(ob, id), ob, component)
			if err != nil {
				c.Engine.Say("warning: %s: could not read the settings of %s, so they cannot be rolled back: %s", id, component,
					host.Reason(err, string(id)))
				continue
			}
			c.remember(saved)
		}
	}

	if !slices.ContainsFunc(b.Hosts, isOther) { // they may contain credentials
		b.Settings = slices.Clone(c.settings)
	}
}

func (c *Checker) remember(all ...settings) {
	for _, s := range all {
		c.settings = slices.DeleteFunc(c.settings, func(old settings) bool { return old.Host == s.Host && old.Component == s.Component })
		c.settings = append(c.settings, s)
	}
}

// changesOnlySettings leaves out upgrades, rotations and address changes, after which the old files may no longer work.
func changesOnlySettings(ob *observe.Observation, id model.HostID, component model.Component) bool {
	have, want := ob.Have.At(id), ob.Goal.Want.At(id)
	if !have.Runs(component) || !want.Runs(component) || ob.Goal.Host(id).Services[component].IsAdopted() {
		return false
	}

	is, desired := have.Components[component], want.Components[component]
	return model.Differs(is.Disk, desired.Disk) && is.Version == desired.Version && len(ob.Unfinished()) == 0
}

// filesOf returns a service's configuration files, and last its unit or manifest.
func filesOf(s *service.Service) []host.File {
	files := lists.Map(s.Files, func(f service.File) host.File { return f.File })
	return append(files, host.File{Path: s.Path(), Mode: 0o600})
}

func readSettings(ctx context.Context, h host.Host, ob *observe.Observation, component model.Component) (settings, error) {
	ctx, cancel := context.WithTimeout(ctx, recordTime)
	defer cancel()

	id := model.HostID(h.Name())
	saved := settings{Host: id, Component: component.String(), Files: map[string]string{},
		Applied: ob.Goal.Want.Hosts[id].Components[component].Disk.Or("")}
	for _, file := range filesOf(ob.Goal.Host(id).Services[component]) {
		content, err := h.ReadFile(ctx, file.Path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return settings{}, err
		}
		saved.Files[file.Path] = string(content)
	}
	return saved, nil
}

// rollBack restores the settings of the components that are among the losses, and reports what it did.
func (c *Checker) rollBack(ctx context.Context, ob *observe.Observation, lost []Problem) (report []string) {
	for _, component := range elected {
		isLost := func(p Problem) bool { return p.Name == component.String() || p.Name == electionName(component) }
		if !slices.ContainsFunc(lost, isLost) {
			continue
		}

		for _, saved := range c.settings {
			if saved.Component != component.String() || !saved.replaced(ob, component) {
				continue
			}
			if err := saved.restore(ctx, c.Engine.EnvOn(ob, saved.Host), component); err != nil {
				report = append(report, fmt.Sprintf("could not roll back %s on %s: %s", component, saved.Host, host.Reason(err, string(saved.Host))))
				continue
			}
			report = append(report, fmt.Sprintf("%s on %s is restarting with its previous settings", component, saved.Host))
		}
	}
	return report
}

// replaced reports whether the host has the files that this change has written, and the cluster file still asks for them.
func (s settings) replaced(ob *observe.Observation, component model.Component) bool {
	have, want := ob.Have.Hosts[s.Host].Components[component], ob.Goal.Want.Hosts[s.Host].Components[component]
	return s.Applied != "" && have.Disk.Is(s.Applied) && want.Disk.Is(s.Applied)
}

func (s settings) restore(ctx context.Context, e remote.Env, component model.Component) error {
	ctx, cancel := context.WithTimeout(ctx, recordTime)
	defer cancel()

	desired := e.Goal.Host(s.Host).Services[component]
	var files []host.File
	for _, file := range filesOf(desired) {
		if content, ok := s.Files[file.Path]; ok {
			file.Content = []byte(content)
			files = append(files, file)
		}
	}

	if err := remote.Write(ctx, e, files); err != nil {
		return err
	}
	return service.Apply(ctx, e.Host, []service.Job{{Service: *desired, Change: service.Restart}})
}
