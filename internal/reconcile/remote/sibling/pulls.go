package sibling

import (
	"context"
	_ "embed"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed pulls.sh
var pullsScript string

//go:embed matching.sh
var matchingScript string

// CopyPullSettings gives a new node the mirrors, credentials, CAs and proxy of a control plane node, and reports what it cannot copy. Files
// that the node has already are left alone. Workers are never the source, because one could then choose the images that another runs.
func CopyPullSettings(ctx context.Context, e remote.Env, h *goal.Host) error {
	from, none := ControlPlaneNode(e)
	if none != nil || beingRestored(e) {
		e.Say("%s: there is no control plane node to copy image pull settings from; set up any mirrors, credentials and proxy yourself", e.ID())
		return nil
	}
	source, err := readPullSource(ctx, from, e.Goal.LayoutOn(model.HostID(from.Name())))
	if err != nil {
		return err
	}
	names, err := e.Host.ReadFile(ctx, goal.HostsPath)
	if err != nil {
		return err
	}
	files, omitted, err := source.For(h.Inputs, string(names)+"\n"+h.System.HostsBlock)
	if err != nil {
		return err
	}
	for _, what := range omitted {
		e.Say("%s: not copied from %s, so image pulls may fail: %s", e.ID(), from.Name(), what)
	}
	all := slices.Sorted(maps.Keys(files))
	absent, err := remote.Absent(ctx, e.Host, all)
	if err != nil {
		return err
	}
	if there := lists.Without(all, absent); len(there) > 0 {
		e.Say("%s: left its existing image pull settings unchanged: %s", e.ID(), strings.Join(there, ", "))
	}
	if len(absent) == 0 {
		return nil
	}
	copies := lists.Map(absent, func(p string) host.File {
		return host.File{Path: p, Content: []byte(files[p]), Mode: 0o600, Secret: true}
	})
	if err := writeCopies(ctx, e, h, copies); err != nil {
		return err
	}
	e.Say("%s: copied image pull settings from %s to %s", e.ID(), from.Name(), strings.Join(absent, ", "))
	return nil
}

// writeCopies first marks the host, and lists the files for its cleanup. It omits one system file, so that an interrupted step is repeated.
func writeCopies(ctx context.Context, e remote.Env, h *goal.Host, copies []host.File) error {
	at := h.Inputs.Layout
	if err := remote.Write(ctx, e, lists.Where(h.System.Files, func(f host.File) bool { return f.Path != at.Own.Sysctls })); err != nil {
		return err
	}
	sums := lists.Map(copies, func(f host.File) string { return host.Sum(f.Content) + " " + f.Path + "\n" })
	_, err := host.Output(ctx, e.Host, host.Script{What: "list the copied files", Stdin: strings.NewReader(strings.Join(sums, "")),
		Text: at.Script(`mkdir -p $AT_CONTAINERD_COPIED && umask 077 && cat >>$AT_CONTAINERD_COPIED/list`), Secret: true})
	if err != nil {
		return err
	}
	return remote.Write(ctx, e, copies)
}

func readPullSource(ctx context.Context, from host.Runner, at layout.Layout) (clone.PullSource, error) {
	const what = "read image pull settings"
	a, err := host.Query(ctx, from, host.Script{What: what, Text: at.Script(pullsScript), Args: []string{layout.SystemCertDirs},
		Secret: true})
	return clone.PullSource{
		Runtime: strings.Split(a.Text("runtime"), "\n"), Kubelet: a.Text("kubelet"), Proxy: a.Text("proxy"), Hosts: a.Text("hosts"),
		Version: a.Text("version"), Logins: a.Text("logins"), CAs: partsOf(a, "ca "),
		Read: func(pattern string) (map[string]string, error) {
			found, err := host.Query(ctx, from, host.Script{What: what, Text: matchingScript, Args: []string{pattern}, Secret: true})
			return partsOf(found, "file "), err
		},
	}, err
}

// partsOf returns the parts whose names have a prefix, by the rest of their names.
func partsOf(a host.Reply, prefix string) map[string]string {
	out := map[string]string{}
	for _, name := range a.Names() {
		if rest, is := strings.CutPrefix(name, prefix); is {
			body, _ := a.Part(name)
			out[rest] = string(body)
		}
	}
	return out
}
