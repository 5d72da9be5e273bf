package files

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

// Host is the configuration of one host.
type Host struct {
	Name          string `json:"name"`
	Address       string `json:"address,omitempty"`       // the one that other nodes use
	SecondAddress string `json:"secondAddress,omitempty"` // in a dual-stack cluster
	// Units are the components' systemd units, by name with ".service".
	Units map[string]Unit `json:"units,omitempty"`
	// APIServer are the flags of its API server, as --name=value.
	APIServer []string `json:"apiServerFlags,omitempty"`
	// Encryption is the path of the API server's encryption configuration.
	Encryption string `json:"encryption,omitempty"`
	// Needs are the paths on the host that a control plane component's flags and volumes name, by component.
	Needs map[string][]string `json:"needs,omitempty"`
	// HostsFile is its /etc/hosts, and Others names its inventory.Inventory.Others. Both are set only in adopted clusters.
	HostsFile string   `json:"hostsFile,omitempty"`
	Others    []string `json:"otherServices,omitempty"`
	// Unread describes files that could not be found.
	Unread []string `json:"-"`
	Tree   `json:"-"`
}

// Unit lists the files of a systemd unit.
type Unit struct {
	Enabled string   `json:"enabled,omitempty"` // its UnitFileState
	Files   []string `json:"files"`
	Env     []string `json:"environmentFiles,omitempty"`
}

// Unit returns a unit with the text of its files.
func (h Host) Unit(name string) service.Written {
	u := h.Units[name]
	text := func(p string) edit.File { return edit.File{Path: p, Text: string(h.Files[p].Text)} }
	return service.Written{Enabled: u.Enabled, Files: lists.Map(u.Files, text), Env: lists.Map(u.Env, text)}
}

// hostLimit is far above what a control plane node has.
var hostLimit = Limit{Files: 1024, Bytes: 8 << 20}

// components are those whose units are saved. quorate renders all others from the cluster file.
var components = []model.Component{model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler, model.Containerd, model.Kubelet,
	model.KubeProxy, model.Nginx}

//go:embed units.sh
var unitsScript string

// ReadUnits reads systemd units, and skips those that do not exist.
func ReadUnits(ctx context.Context, from host.Runner, names ...string) (Host, error) {
	h := Host{Name: from.Name(), Units: map[string]Unit{}, Tree: newTree()}
	a, err := host.Query(ctx, from, host.Script{What: "read the unit " + strings.Join(names, ", "), Secret: true, Args: names,
		Text: service.UnitFiles + unitsScript})
	if err != nil {
		return h, err
	}
	if _, err := h.add(a, hostLimit); err != nil {
		return h, host.Errorf(h.Name, "%w", err)
	}
	pathOf := func(f edit.File) string { return f.Path }
	for _, name := range names {
		w := service.ReadWritten(a.Text("unit "+name), func(p string) (string, bool) {
			f, exists := h.Files[p]
			return string(f.Text), exists
		})
		if len(w.Files) > 0 {
			h.Units[name] = Unit{Enabled: w.Enabled, Files: lists.Map(w.Files, pathOf), Env: lists.Map(w.Env, pathOf)}
		}
	}
	return h, nil
}

// ReadHost reads a host's units and static pod manifests, and every file that their flags and volumes name. The caller sets the
// host's addresses.
func ReadHost(ctx context.Context, from host.Runner, at layout.Layout) (Host, error) {
	h, err := ReadUnits(ctx, from, lists.Map(components, at.Service)...)
	if err != nil {
		return h, err
	}
	pods, err := h.readManifests(ctx, from, at)
	if err != nil {
		return h, err
	}
	h.Needs = map[string][]string{}
	paths := []string{at.PKI.EtcdClient.Cert, at.PKI.EtcdClient.Key, at.PKI.APIClient.Cert, at.PKI.APIClient.Key,
		at.Containerd.Config, WithFiles + at.Containerd.Registries, WithFiles + at.CNI.Conf, at.Own.Crictl, WithFiles + at.Kubelet.Patches}
	for _, v := range components {
		paths = append(paths, h.inUnit(v, at.Service(v))...)
	}
	for _, p := range pods {
		paths = append(paths, h.inManifest(p)...)
	}
	if at.Origins.Adopted() {
		used, err := h.takeInventory(ctx, from, at)
		if err != nil {
			return h, err
		}
		paths = append(paths, used...)
	}
	err = h.gather(ctx, from, append(paths, h.Encryption), hostLimit)
	if _, saved := h.Files[h.Encryption]; h.Encryption != "" && !saved {
		h.Unread, h.Encryption = append(h.Unread, "the API server's encryption configuration "+h.Encryption), ""
	}
	return h, err
}

//go:embed manifests.sh
var manifestsScript string

// readManifests reads the static pod manifests, and returns their paths. One that a restore or an address change has moved aside is saved
// as if it were in its place.
func (h *Host) readManifests(ctx context.Context, from host.Runner, at layout.Layout) (pods []string, err error) {
	out, err := host.Output(ctx, from, host.Script{What: "list static pods", Args: []string{at.Kubelet.Manifests, at.Own.Stopped},
		Text: manifestsScript})
	if err != nil {
		return nil, err
	}
	var read []string
	for _, p := range strings.FieldsFunc(out, func(r rune) bool { return r == '\n' }) {
		if place := path.Join(at.Kubelet.Manifests, path.Base(p)); !slices.Contains(pods, place) {
			pods, read = append(pods, place), append(read, p)
		}
	}
	if err := h.gather(ctx, from, append(read, at.Kubelet.Manifests), hostLimit); err != nil {
		return nil, err
	}
	for i, p := range read {
		if f, has := h.Files[p]; has {
			delete(h.Files, p)
			h.Files[pods[i]] = f
		}
	}
	delete(h.Dirs, at.Own.Stopped)
	return pods, nil
}

// inUnit returns the paths that a component's unit names.
func (h *Host) inUnit(v model.Component, name string) []string {
	if _, exists := h.Units[name]; !exists {
		return nil
	}
	w := h.Unit(name)
	var named []string
	for _, f := range slices.Concat(w.Files, w.Env) {
		named = append(named, NamedIn([]byte(f.Text))...)
	}
	u, err := w.Unit(v.String())
	if err != nil {
		h.Unread = append(h.Unread, fmt.Sprintf("the files named in %s (%v)", name, err))
		return named
	}
	if prefix := u.Flags().One("p"); v == model.Nginx && prefix != "" {
		named = append(named, WithDirs+strings.TrimRight(prefix, "/"))
	}
	h.note(v.String(), u.Flags(), PathsIn(u), func(p string) string { return p })
	return append(named, PathsIn(u)...)
}

// inManifest returns the paths on the host that a static pod uses.
func (h *Host) inManifest(file string) []string {
	p, err := parsePod(h.Files[file].Text)
	if err != nil {
		h.Unread = append(h.Unread, fmt.Sprintf("the files named in %s (%v)", file, err))
		return nil
	}
	paths := p.paths()
	h.note(strings.TrimSuffix(path.Base(file), path.Ext(file)), p.flags, paths, p.onHost)
	return paths
}

// note records what a restore must know about a component.
func (h *Host) note(name string, flags edit.Flags, paths []string, onHost func(string) string) {
	h.Needs[name] = lists.Set(paths)
	if name != model.APIServer.String() {
		return
	}
	h.APIServer = lists.Map(flags, func(f edit.Flag) string {
		if f.Bare {
			return "--" + f.Name
		}
		return "--" + f.Name + "=" + f.Value
	})
	if file := flags.One("encryption-provider-config"); file != "" {
		h.Encryption = cmp.Or(onHost(path.Clean(file)), file)
	}
}

// Select returns what Gather would have returned for paths on the host.
func (h Host) Select(paths []string) Tree {
	t, done := newTree(), map[string]bool{}
	for paths = slices.Clone(paths); len(paths) > 0; paths = paths[1:] {
		p := paths[0]
		if done[p] {
			continue
		}
		done[p] = true
		if dir, all := strings.CutPrefix(p, WithFiles); all {
			paths = append(paths, lists.Where(slices.Sorted(maps.Keys(h.Files)), func(f string) bool { return below(f, dir) })...)
		} else if dir, all := strings.CutPrefix(p, WithDirs); all {
			paths = append(paths, lists.Where(slices.Sorted(maps.Keys(h.Dirs)), func(d string) bool { return d == dir || path.Dir(d) == dir })...)
		} else if f, isFile := h.Files[p]; isFile {
			t.Files[p], paths = f, append(append(paths, namedBy(p, f.Text)...), path.Dir(p))
		} else if d, isDir := h.Dirs[p]; isDir {
			t.Dirs[p] = d
		}
	}
	return t
}

// below reports whether a path is dir or is inside it.
func below(p, dir string) bool {
	return p == dir || strings.HasPrefix(p, strings.TrimSuffix(dir, "/")+"/")
}
