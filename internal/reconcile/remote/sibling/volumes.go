package sibling

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
)

// VolumeFiles checks a new host of an adopted cluster, and reads from a sibling the files that kubeadm's pods use and the host lacks.
func VolumeFiles(ctx context.Context, e remote.Env, h *goal.Host) ([]host.File, error) {
	if !e.Goal.Layout.Origins.Adopted() {
		return nil, nil
	}
	if err := resolves(ctx, e); err != nil || !h.Node.ControlPlane || !e.Goal.Layout.Origins.Kubeadm() {
		return nil, err
	}
	text, err := remote.KubeadmConfig(ctx, e)
	if err != nil {
		return nil, err
	}
	cc, err := kubeadm.Read(text)
	if err != nil {
		return nil, err
	}
	mounts, named, err := editedPaths(ctx, e, h, text)
	if err != nil {
		return nil, err
	}
	bring, have := cc.Volumes(mounts...)
	bring = portablePaths(e.Goal.Layout, slices.Concat(bring, named, cc.InCertificatesDir()))
	keys := pki.SharedPaths(e.Goal.Layout.PKI)       // they are copied by another step
	have = lists.Where(have, func(dir string) bool { // copying a file creates its directory
		return dir != cc.AuditLogVolume() &&
			!slices.ContainsFunc(slices.Concat(bring, keys), func(p string) bool { return strings.HasPrefix(p, dir+"/") })
	})
	lacks, err := remote.Absent(ctx, e.Host, slices.Concat(bring, have))
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(have, func(p string) bool { return slices.Contains(lacks, p) }); i >= 0 {
		return nil, fmt.Errorf("%s does not exist on %s, but it is mounted into the control plane; "+
			"create it, then apply again; nothing was changed on that host", have[i], e.ID())
	}
	bring = slices.DeleteFunc(bring, func(p string) bool { return !slices.Contains(lacks, p) })
	if len(bring) == 0 {
		return nil, nil
	}
	from, err := ControlPlaneNode(e)
	if err != nil {
		return nil, err
	}
	files, err := readFiles(ctx, from, e.ID(), bring)
	return slices.DeleteFunc(files, func(f host.File) bool { return f.Path == e.Goal.Layout.PKI.Encryption && slices.Contains(keys, f.Path) }),
		err
}

// portablePaths drops the directories that hold one host's manifests, kubeconfigs or certificates, such as a volume with all of
// /etc/kubernetes.
func portablePaths(at layout.Layout, paths []string) []string {
	own := []string{component.ManifestPath(at, model.APIServer), at.Kubelet.Kubeconfig, at.PKI.ConfFile(pki.AdminConf), at.PKI.CA.Cert}
	return slices.DeleteFunc(lists.Set(paths), func(dir string) bool {
		return slices.ContainsFunc(own, func(file string) bool { return strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/") })
	})
}

// ReportCopied reports the files that were copied.
func ReportCopied(e remote.Env, files []host.File) {
	for _, f := range files {
		if path.Dir(f.Path) != e.Goal.Layout.Own.Stopped { // manifests are reported when their pods start
			e.Say("%s: copied %s, which the control plane uses", e.ID(), f.Path)
		}
	}
}

// resolves checks that the name of an external load balancer also resolves on the new host.
func resolves(ctx context.Context, e remote.Env) error {
	name, _, _ := net.SplitHostPort(e.Goal.Base.Endpoint())
	if e.Goal.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer {
		return nil
	}
	_, err := remote.Sh(ctx, e, "resolve "+name, `getent ahosts "$1" >/dev/null`, name)
	if exit, ran := errors.AsType[*host.ExitError](err); ran && exit.Code == 2 { // getent found no such name
		return fmt.Errorf("the endpoint's name %s cannot be resolved on %s; correct its DNS or /etc/hosts, then apply again; nothing was "+
			"changed there", name, e.ID())
	}
	return err
}

// A new host usually gets its configuration files from another host, and kubeadm's configuration from the API. In a restore onto
// new hosts, the backup takes the place of both.

// FilesToJoin returns the configuration files that a host needs before it joins.
func FilesToJoin(ctx context.Context, e remote.Env, h *goal.Host) ([]host.File, error) {
	r := e.Goal.Recovery
	if r == nil || !slices.Contains(r.NewHosts, string(e.ID())) {
		// A node that has joined has them. Listing them needs the API, which may be down until this node's settings are applied.
		have := e.Have.At(e.ID())
		if have.Components[model.APIServer].Disk.Or("") != "" || have.Move.Begun && len(e.Have.Serving()) == 0 {
			return nil, nil
		}
		return VolumeFiles(ctx, e, h)
	}
	config := r.Kubeadm
	if config == nil { // a resumed restore does not read the snapshot again
		config, _ = remote.RestoredKubeadm(ctx, e) // SavedFor reports its absence, if it matters
	}
	saved, err := e.Goal.SavedFor(h, config)
	if err != nil {
		return nil, err
	}
	absent, err := remote.Absent(ctx, e.Host, slices.Sorted(maps.Keys(saved.Files)))
	if err != nil {
		return nil, err
	}
	files := lists.Map(absent, func(p string) host.File { return saved.Files[p].At(p) })
	return append(files, saved.Manifests...), remote.CreateUsersAndDirs(ctx, e, remote.Directories(saved.Tree), files)
}

// ControlPlaneNode returns a control plane node that has the contents of the volumes: an adopted one, or a running one to which they were
// copied.
func ControlPlaneNode(e remote.Env) (host.Host, error) {
	var joined host.Host
	for _, id := range e.Have.IDs() { // including one that is being replaced
		h, up := e.Goal.Host(id), e.Have.Hosts[id]
		if id == e.ID() || e.Goal.Hosts[id] != nil && !h.Node.ControlPlane || !up.Up() || e.On(id) == nil {
			continue
		}
		if h.Origin.Found() && !up.Components[model.APIServer].Disk.Is("") { // otherwise it is a worker being promoted
			return e.On(id), nil
		}
		if joined == nil && up.Runs(model.APIServer) {
			joined = e.On(id)
		}
	}
	if joined == nil {
		return nil, errors.New("the control plane's settings and files are copied from another control plane node, and none responds: " +
			"bring one back, then apply again")
	}
	return joined, nil
}

//go:embed volumes.sh
var listVolumesScript string

// readFiles reads files, and the contents of directories, from a host.
func readFiles(ctx context.Context, from host.Host, to model.HostID, paths []string) (files []host.File, err error) {
	out, err := host.Output(ctx, from, host.Script{What: "list the files in volumes", Text: listVolumesScript, Args: paths})
	if err != nil {
		return nil, err
	}
	total := 0
	for line := range strings.Lines(out) {
		w := strings.SplitN(strings.TrimSpace(line), " ", 3)
		if len(w) < 3 {
			continue
		}
		if w[0] == "absent" {
			return nil, fmt.Errorf("%s exists neither on %s nor on %s, but the control plane uses it: "+
				"create it on the first host, or remove it from the kubeadm configuration and the manifests, then apply again; "+
				"nothing was changed on the second host",
				w[2], from.Name(), to)
		}
		if slices.ContainsFunc(files, func(f host.File) bool { return f.Path == w[2] }) { // both it and its directory were requested
			continue
		}
		mode, err := strconv.ParseUint(w[0], 8, 32)
		size, errSize := strconv.Atoi(w[1])
		if err := errors.Join(err, errSize); err != nil {
			return nil, host.Errorf(from.Name(), "read the list of %s: %w", strings.Join(paths, ", "), err)
		}
		mode = cmp.Or(mode, 0o600) // 0 would select host.File's world-readable default
		if total += size; total > remote.MaxConfigBytes || len(files) == remote.MaxConfigFiles {
			return nil, fmt.Errorf("the contents of %s exceed %d files or %d bytes, which is too much to copy as configuration: "+
				"copy what is needed to %s yourself, then apply again; "+
				"nothing was changed on that host", strings.Join(paths, ", "), remote.MaxConfigFiles, remote.MaxConfigBytes, to)
		}
		content, err := from.ReadFile(ctx, w[2])
		if err != nil {
			return nil, err
		}
		files = append(files, host.File{Path: w[2], Content: content, Mode: uint32(mode), Secret: true})
	}
	return files, nil
}
