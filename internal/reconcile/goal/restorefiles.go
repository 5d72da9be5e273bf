package goal

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
)

// Saved is what a new host of a restore gets from the backup, besides the keys.
type Saved struct {
	// Tree has the files and directories that the control plane's flags and volumes name.
	files.Tree
	// Manifests are those of adopted static pods, adapted to the host. Their paths are where quorate keeps the manifest of a pod
	// that it has stopped, so they take effect only when their component is started.
	Manifests []host.File
	// Lacks are paths that the control plane needs and the backup does not have. They must exist on the host.
	Lacks []string
	// Generated are the adopted static pods whose manifests the backup does not have, so that kubeadm generates them.
	Generated []model.Component
}

// SavedHost returns the host in the backup that ran a component.
func (g *Goal) SavedHost(v model.Component) (files.Host, bool) {
	if g.Backup == nil {
		return files.Host{}, false
	}
	if h, found := g.Backup.Bundle.With(component.ManifestPath(g.Layout, v)); found {
		return h, true
	}
	return g.Backup.Bundle.With(g.Layout.Service(v))
}

// Pair describes how the files of a host in the backup change for a new host.
func Pair(from files.Host, to topology.Node) clone.Pair {
	return clone.Pair{From: clone.Host{Name: from.Name, Address: from.Address, Second: from.SecondAddress},
		To: clone.Host{Name: to.Name, Address: to.Address, Second: to.SecondAddress}, Serves: to.ControlPlane}
}

// SavedFor selects what a new host gets from the backup. config is kubeadm's ClusterConfiguration, from which kubeadm generates
// the manifests that the backup lacks.
func (g *Goal) SavedFor(h *Host, config []byte) (Saved, error) {
	s := Saved{Tree: files.Tree{Files: map[string]files.File{}, Dirs: map[string]files.File{}}}
	for _, v := range component.MadeByKubeadm {
		if h.Services[v] == nil {
			continue
		}
		from, _ := g.SavedHost(v)
		manifest, saved := from.Files[component.ManifestPath(g.Layout, v)]
		var required, paths []string
		switch _, edited := h.Services[v].Kind.(service.AdoptedPods); {
		case !edited:
			required, paths = g.named(v, h.Services[v].Made != nil)
		case saved:
			text, err := Pair(from, h.Node).Manifest(string(manifest.Text), g.restoredFlags(h, v))
			if err != nil {
				return s, fmt.Errorf("the saved manifest of %s: %w", v, err)
			}
			s.Manifests = append(s.Manifests, host.File{Path: path.Join(g.Layout.Own.Stopped, path.Base(h.Services[v].Path())),
				Content: []byte(text), Mode: 0o600, Secret: true})
			paths = from.Needs[g.Layout.Unit(v)]
		default:
			cc, err := kubeadm.Read(config)
			if err != nil {
				return s, fmt.Errorf("the backup has no manifest of %s, and kubeadm's configuration cannot be read from the snapshot", v)
			}
			s.Generated = append(s.Generated, v)
			required, _ = g.named(v, true)
			if bring, have := cc.Volumes(); v != model.Etcd {
				required = slices.Concat(required, bring, have, cc.InCertificatesDir())
			}
		}
		tree := from.Select(slices.Concat(required, paths))
		maps.Copy(s.Files, tree.Files)
		maps.Copy(s.Dirs, tree.Dirs)
		s.Lacks = append(s.Lacks, required...)
	}
	s.Lacks = slices.DeleteFunc(lists.Set(s.Lacks), func(p string) bool {
		_, isFile := s.Files[p]
		_, isDir := s.Dirs[p]
		return isFile || isDir || g.provides(h, p)
	})
	provided := func(p string, _ files.File) bool { return g.provides(h, p) }
	maps.DeleteFunc(s.Files, provided)
	maps.DeleteFunc(s.Dirs, provided)
	return s, nil
}

// restoredFlags returns new values for the flags of a saved manifest that refer to the lost etcd members.
func (g *Goal) restoredFlags(h *Host, v model.Component) map[string][]string {
	at := g.Layout.Etcd
	switch {
	case v == model.Etcd:
		return map[string][]string{"name": {h.Node.Name}, "initial-cluster": {h.Node.Name + "=" + at.PeerURL(h.Node.Address)},
			"force-new-cluster": nil}
	case v != model.APIServer:
		return nil
	case h.Inputs.Pods[model.Etcd]:
		return map[string][]string{"etcd-servers": {at.ClientURL(strings.Trim(at.Local, "[]"))}}
	}
	members := lists.Map(g.members, func(n topology.Node) string { return at.ClientURL(n.Address) })
	return map[string][]string{"etcd-servers": {strings.Join(members, ",")}}
}

// named returns the paths that the cluster file names for a component: those that must exist, and more that are restored if the
// backup has them.
func (g *Goal) named(v model.Component, pod bool) (required, more []string) {
	of := g.File.Spec.Components[v.String()]
	for flag, values := range of.ExtraArgs {
		for _, p := range files.NamedIn([]byte(strings.Join(values, " "))) {
			if !strings.Contains(flag, "log-") && (!pod || strings.HasPrefix(p, g.Layout.PKI.Dir+"/")) { // else it is in a volume
				required = append(required, p)
			}
			more = append(more, p)
		}
	}
	for _, volume := range of.ExtraVolumes {
		if more = append(more, files.WithFiles+volume.HostPath, volume.HostPath); !strings.HasSuffix(volume.PathType, "OrCreate") {
			required = append(required, volume.HostPath)
		}
	}
	return required, more
}

// provides reports whether quorate or the kubelet creates a path on a host, or whether it belongs to the lost host alone.
func (g *Goal) provides(h *Host, p string) bool {
	at := g.Layout
	dirs := []string{at.Own.Config, at.Own.State, at.Kubelet.Root, at.Kubelet.Manifests, at.Etcd.Data}
	if at.PKI.EtcdDir() != at.PKI.Dir && !slices.Contains([]string{".yaml", ".yml", ".json", ".conf"}, path.Ext(p)) {
		dirs = append(dirs, at.PKI.EtcdDir())
	}
	own := append(pki.SharedPaths(at.PKI), at.Kubelet.Kubeconfig, at.Kubelet.Bootstrap, at.PKI.ConfFile(pki.SuperAdminConf))
	for _, c := range h.Certs {
		own = append(own, c.Path, c.KeyPath)
	}
	for _, s := range h.Services {
		if s != nil {
			own = append(own, lists.Map(s.Rendered(), func(f host.File) string { return f.Path })...)
		}
	}
	return slices.Contains(own, p) || slices.ContainsFunc(dirs, func(dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") })
}

// learnRestored notes whether the cluster was restored onto new hosts, or is being restored, and which addresses were lost.
func (g *Goal) learnRestored(seen map[model.HostID]HostTraits) {
	for _, is := range seen {
		g.restored, g.lost = g.restored || is.Restored, append(g.lost, is.Lost...)
	}
}

// IsLost reports whether an address belonged to the control plane before a restore onto new hosts, and no host has it now.
func (g *Goal) IsLost(address string) bool {
	return slices.Contains(g.lost, address) &&
		!slices.ContainsFunc(g.IDs(), func(id model.HostID) bool { return g.Hosts[id].Node.Address == address })
}

// MemberURLs returns the client URLs of the desired etcd members, separated by commas.
func (g *Goal) MemberURLs() string {
	urls := lists.Map(g.Base.EtcdMembers, func(n topology.Node) string { return g.Layout.Etcd.ClientURL(n.Address) })
	return strings.Join(urls, ",")
}

// movedServer reports whether clients use the address of one control plane node, and a restore or a move may have changed it.
func (g *Goal) movedServer() bool {
	return (g.restored || g.moving) && g.File.Spec.LoadBalancer.Kind == spec.NoBalancer || len(g.movedEndpoints()) > 0
}
