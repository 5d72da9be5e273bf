package step

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// A new host usually gets its configuration files from another host, and kubeadm's configuration from the API. In a restore onto
// new hosts, the backup takes the place of both.

// filesToJoin returns the configuration files that a host needs before it joins.
func filesToJoin(ctx context.Context, e Env, h *goal.Host) ([]host.File, error) {
	r := e.Goal.Recovery
	if r == nil || !slices.Contains(r.NewHosts, string(e.ID())) {
		return volumeFiles(ctx, e, h)
	}
	config := r.Kubeadm
	if config == nil { // a resumed restore does not read the snapshot again
		config, _ = restoredKubeadm(ctx, e) // SavedFor reports its absence, if it matters
	}
	saved, err := e.Goal.SavedFor(h, config)
	if err != nil {
		return nil, err
	}
	absent, err := Absent(ctx, e.Host, slices.Sorted(maps.Keys(saved.Files)))
	if err != nil {
		return nil, err
	}
	files := lists.Map(absent, func(p string) host.File { return saved.Files[p].At(p) })
	return append(files, saved.Manifests...), furnish(ctx, e, directories(saved.Tree), files)
}

// Absent returns the paths that do not exist on a host.
func Absent(ctx context.Context, h host.Runner, paths []string) ([]string, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	out, err := host.Output(ctx, h, host.Script{What: "look for files", Text: `for p; do [ -e "$p" ] || echo "$p"; done`, Args: paths})
	lines := strings.Split(out, "\n")
	return lists.Where(paths, func(p string) bool { return slices.Contains(lines, p) }), err
}

// kubeadmCopy returns where the survivor keeps kubeadm's configuration until the restore ends. recover.sh removes it.
func kubeadmCopy(e Env) string { return e.Goal.Layout.Own.Restore + ".kubeadm" }

// storeKubeadm writes kubeadmCopy, so that apply can finish the restore without the snapshot.
func storeKubeadm(ctx context.Context, e Env) error {
	if e.Goal.Recovery == nil || e.Goal.Recovery.Kubeadm == nil {
		return nil
	}
	return write(ctx, e, []host.File{{Path: kubeadmCopy(e), Content: e.Goal.Recovery.Kubeadm, Mode: 0o600, Secret: true}})
}

// restoredKubeadm reads kubeadmCopy from the survivor.
func restoredKubeadm(ctx context.Context, e Env) ([]byte, error) {
	for _, id := range e.Have.Critical() {
		if !e.Have.Hosts[id].Etcd.Recovery.Chosen.NewHosts.IsEmpty() {
			return e.On(id).ReadFile(ctx, kubeadmCopy(e))
		}
	}
	return nil, errors.New("no restore onto new hosts is in progress")
}
