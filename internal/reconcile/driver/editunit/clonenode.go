package editunit

import (
	"bytes"
	"context"
	_ "embed"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
)

// assignPodCIDR gives a new host its own pod CIDR in a hand-written CNI configuration. The configuration of a pod network that runs as pods
// is not copied, because those pods write it.
func assignPodCIDR(ctx context.Context, e remote.Env, pair clone.Pair, found map[string]clone.File, has map[string][]byte) error {
	at := e.Goal.Layout.CNI.Conf + "/"
	for p, f := range found {
		if !strings.HasPrefix(p, at) {
			continue
		}
		byHand, cidrs := clone.PodNetwork(f.Text)
		switch {
		case !byHand:
			delete(found, p)
			continue
		case len(cidrs) == 0:
			continue
		case has[p] != nil: // copied by an interrupted attempt
			f.Text = has[p]
			found[p] = f
			continue
		}
		taken, nth := podCIDRs(ctx, e, at, e.ID())
		for _, cidr := range cidrs {
			own, err := pair.PodCIDR(cidr, e.Goal.File.Spec.Network.PodCIDR, taken, nth)
			if err != nil {
				return host.Errorf(pair.From.Name, "%s: %w; create the file for %s manually, then apply again", p, err, e.ID())
			}
			f.Text = clone.WithPodCIDR(f.Text, cidr, own)
			found[p] = f
			e.Say("%s: its pod CIDR is %s; if your network needs routes to it on other hosts, you must add them", e.ID(), own)
		}
	}
	return nil
}

//go:embed readfiles.sh
var readFilesScript string

// podCIDRs returns the pod CIDRs that other hosts have, and how many new hosts get theirs before this one, since several may join at once.
// That number is -1 if a host could not be queried.
func podCIDRs(ctx context.Context, e remote.Env, dir string, of model.HostID) (taken []string, before int) {
	unresponsive := false
	for _, id := range e.Goal.IDs() {
		h := e.Goal.Hosts[id]
		if h.Services[model.Containerd] == nil || id == of {
			continue
		}
		if e.On(id) == nil {
			unresponsive = true
			continue
		}
		a, err := host.Query(ctx, e.On(id), host.Script{What: "read the pod network", Text: readFilesScript, Args: []string{dir}})
		if err != nil {
			unresponsive = true
			continue
		}
		has := false
		for _, part := range a.Names() {
			text, _ := a.Part(part)
			if _, cidrs := clone.PodNetwork(text); len(cidrs) > 0 {
				taken, has = append(taken, cidrs...), true
			}
		}
		if !has && !h.Origin.Found() && id < of {
			before++
		}
	}
	if unresponsive {
		before = -1
	}
	return slices.Compact(slices.Sorted(slices.Values(taken))), before
}

// current is the suffix of the path of a certificate that the kubelet rotates itself.
const current = "-current.pem"

//go:embed linkcerts.sh
var linkCertsScript string

// writeLinked writes files, with a symlink for each certificate that the kubelet rotates. The kubelet does not rotate a regular file
// (client-go: fileStore.updateSymlink), so the node would be lost when it expired.
func writeLinked(ctx context.Context, e remote.Env, files []host.File) error {
	var links []string
	files = slices.Clone(files)
	for i, f := range files {
		if to, is := strings.CutSuffix(f.Path, current); is {
			files[i].Path, links = to+"-first.pem", append(links, f.Path)
		}
	}
	if err := remote.Write(ctx, e, files); err != nil || len(links) == 0 {
		return err
	}
	old, err := remote.Sh(ctx, e, "link the kubelet's certificates", linkCertsScript, links...)
	for l := range strings.Lines(old) {
		l = strings.TrimSpace(l)
		e.Keep(l, l+".old")
	}
	return err
}

//go:embed sandbox.sh
var sandboxScript string

// exportCommand has --local where ctr knows that flag. Without it, containerd 2 sometimes truncates the archive, and ctr exits with 0.
const exportCommand = `ctr -n k8s.io images export $(ctr images export --help | grep -oe --local | head -n 1)`

// copySandboxImage copies the pod sandbox image, for a host that may have no access to a registry. If the other host cannot provide it, the
// runtime pulls it.
func copySandboxImage(ctx context.Context, e remote.Env, from host.Host) error {
	at := e.Goal.Layout
	args := []string{at.Service(model.Containerd), at.Containerd.Config}
	lacks, err := remote.Sh(ctx, e, "look for the sandbox image", sandboxScript+
		`ctr -n k8s.io images ls -q | grep -qxF "$image" || echo "$image"`, args...)
	if err != nil || lacks == "" {
		return nil
	}
	image, err := from.Run(ctx, host.Cmd{What: "export " + lacks, Args: []string{"sh", "-c", sandboxScript +
		exportCommand + ` --platform linux/` + e.Goal.Host(e.ID()).Arch + ` - "$image"`, "sh", args[0], args[1]}})
	if err != nil || len(image.Stdout) == 0 {
		e.Say("%s: the image %s could not be copied from %s; no pod can start there until its runtime has pulled it", e.ID(), lacks, from.Name())
		return nil
	}
	_, err = e.Host.Run(ctx, host.Cmd{What: "import " + lacks, Args: []string{"sh", "-c", sandboxScript +
		`ctr -n k8s.io images import - >/dev/null`, "sh", args[0], args[1]}, Stdin: bytes.NewReader(image.Stdout)})
	return err
}
