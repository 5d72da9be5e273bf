package files

import (
	"context"
	"path"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// takeInventory records what a host of an adopted cluster uses, and returns the paths to save.
func (h *Host) takeInventory(ctx context.Context, from host.Runner, at layout.Layout) (paths []string, err error) {
	inv, err := inventory.Read(ctx, from, at)
	if err != nil {
		return nil, err
	}
	h.HostsFile = inv.Hosts
	if inv.Incomplete {
		h.Unread = append(h.Unread, "any files that an unfinished search has missed")
	}

	for _, c := range components {
		used := inv.Components[c].Paths(inventory.File.IsRecognized)
		paths = append(paths, used...)
		if len(used) > 0 && (at.Origins.Cloned(c) || inv.Components[c].IsPod()) {
			h.Needs[c.String()] = lists.Set(append(h.Needs[c.String()], used...))
		}
	}

	for _, s := range inv.Others {
		if s.IsPod() { // it is saved with the other manifests
			continue
		}

		h.Others = append(h.Others, s.Name)
		if err := h.addUnitFile(ctx, from, s); err != nil {
			return nil, err
		}
		for _, cred := range s.Credentials {
			paths = append(paths, cred.Path, cred.Key)
		}
	}

	switch v2, err := etcd.V2Data(ctx, from, at); {
	case err != nil:
		h.Unread = append(h.Unread, "any keys in etcd's v2 store")
	case v2 != "": // without their names, because the list of what is missing is not encrypted
		h.Unread = append(h.Unread, "the keys in etcd's v2 store")
	}
	return paths, nil
}

// addUnitFile saves a service's unit file without the files that it names, which may have secrets that are unrelated to the cluster.
func (h *Host) addUnitFile(ctx context.Context, from host.Runner, s inventory.Service) error {
	unit := s.Paths(func(f inventory.File) bool { return f.IsUnit() && path.Ext(f.Path) == ".service" })
	for _, file := range lists.Without(s.Paths(inventory.File.IsUnit), unit) {
		if _, saved := h.Files[file]; !saved { // a component's unit may share it
			h.Unread = append(h.Unread, plain.Line(file+", which "+s.Name+" uses"))
		}
	}

	reply, err := host.Query(ctx, from, host.Script{What: "read " + s.Name, Text: gatherScript, Args: unit, Secret: true})
	if err == nil {
		_, err = h.add(reply, hostLimit)
	}
	return err
}
