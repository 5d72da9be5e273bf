package sibling

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
)

// Operators edit the manifests of a kubeadm cluster without updating kubeadm's configuration. A new node must run like its siblings, or
// its API server may be unable to decrypt Secrets. The configuration that is stored in the cluster does not change.

// manualEdits reads a component's manifest on a sibling. It returns the edits, and kubeadm's configuration with their flags.
func manualEdits(ctx context.Context, e remote.Env, from host.Host, to *goal.Host, v model.Component,
	config []byte) (clone.Edits, []byte, error) {
	file := component.ManifestPath(e.Goal.Layout, v)
	text, err := from.ReadFile(ctx, file)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = from.ReadFile(ctx, path.Join(e.Goal.Layout.Own.Stopped, path.Base(file)))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return clone.Edits{}, config, nil
	} else if err != nil {
		return clone.Edits{}, nil, err
	}
	cc, err := kubeadm.Read(config)
	if err != nil {
		return clone.Edits{}, nil, err
	}
	pair := goal.Pair(backup.Host{Name: from.Name(), Address: e.Have.At(model.HostID(from.Name())).Address}, to.Node)
	edits, err := pair.Edits(v, string(text), cc)
	if err == nil {
		config, err = withFlags(config, v, edits.Flags, e.Goal.Layout.Etcd.Data)
	}
	if err != nil {
		return edits, nil, fmt.Errorf("cannot give %s the settings in %s on %s: %w", to.Node.Name, file, from.Name(), err)
	}
	return edits, config, nil
}

// editedPaths returns the volumes and files that a sibling's edits need on a host that does not have its own manifests yet.
func editedPaths(ctx context.Context, e remote.Env, h *goal.Host, config []byte) (mounts []kubeadm.HostPathMount, files []string, _ error) {
	if e.Have.At(e.ID()).Components[model.APIServer].Disk.Not("") {
		return nil, nil, nil
	}
	from, err := ControlPlaneNode(e)
	if err != nil {
		return nil, nil, err
	}
	for _, v := range component.MadeByKubeadm {
		edits, _, err := manualEdits(ctx, e, from, h, v, config)
		if err != nil {
			return nil, nil, err
		}
		mounts, files = append(mounts, edits.Volumes...), append(files, edits.Files...)
	}
	return mounts, lists.Without(files, pki.SharedPaths(e.Goal.Layout.PKI)), nil
}

// EditedManifests returns the paths of the host's own manifests that have manual edits.
func EditedManifests(ctx context.Context, e remote.Env, config []byte) (paths []string, _ error) {
	for _, v := range component.MadeByKubeadm {
		edits, _, err := manualEdits(ctx, e, e.Host, e.Goal.Hosts[e.ID()], v, config)
		if edits.Manual() { // even if kubeadm's configuration could not hold them
			paths = append(paths, component.ManifestPath(e.Goal.Layout, v))
		} else if err != nil {
			return nil, err
		}
	}
	return paths, nil
}

// withFlags returns kubeadm's configuration with a component's flags. etcd gets the data directory that its siblings use.
func withFlags(config []byte, v model.Component, flags map[string][]string, etcdData string) ([]byte, error) {
	doc, err := kubeadm.Parse(config)
	if err != nil {
		return nil, err
	}
	if v == model.Etcd {
		doc.SetEtcdDataDir(etcdData)
	}
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		if err := doc.SetFlag(v.String(), name, flags[name]...); err != nil {
			return nil, err
		}
	}
	return doc.Text()
}

// KubeadmConfig returns an adopted cluster's configuration with a sibling's flags, or nil in other clusters. The sibling's other edits
// become a patch, which is written to the host and added to of.
func KubeadmConfig(ctx context.Context, e remote.Env, h *goal.Host, v model.Component, of *component.Inputs) ([]byte, error) {
	config, err := remote.KubeadmConfig(ctx, e)
	if err != nil || config == nil {
		return nil, err
	}
	from, err := ControlPlaneNode(e)
	if err != nil {
		if _, none := remote.RestoredKubeadm(ctx, e); none == nil || e.Have.At(e.ID()).Runs(model.APIServer) {
			return config, nil // it is the only control plane node
		}
		return nil, err
	}
	edits, config, err := manualEdits(ctx, e, from, h, v, config)
	if err != nil || edits.Patch == nil {
		return config, err
	}
	patch := spec.Patch{Name: v.String() + "+strategic.json", Target: v.String(), Type: "strategic", Content: edits.Patch}
	of.Patches, of.Layout.Kubelet.Patches = []spec.Patch{patch}, path.Join(of.Layout.Own.Stage, "edits-"+v.String())
	_, err = e.Host.WriteFiles(ctx, []host.File{{Path: path.Join(of.Layout.Kubelet.Patches, patch.Name), Content: patch.Content, Mode: 0o600,
		Secret: true}})
	return config, err
}
