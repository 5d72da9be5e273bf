package address

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// rewrite replaces previous addresses in the files that quorate does not render: the manifests that were moved aside, and on an adopted
// host the files of all components. An adopted kubelet restarts in any case, because it may have detected the node's address by itself.
func (s BeginMove) rewrite(ctx context.Context, e remote.Env, h *goal.Host) error {
	m := e.Goal.Moves
	m.Own = h.Move(s.move)
	m.All = append(slices.Clone(m.All), m.Own) // the goal may still have it as waiting
	readers := append(h.Unrendered(goal.APIClients...), h.Unrendered(model.Etcd, model.APIServer)...)
	return replaceAddresses(ctx, e, m, readers, "stopped_manifests; ", unitNames(e, h.Unrendered(model.Kubelet)))
}

func unitNames(e remote.Env, components []model.Component) string {
	return strings.Join(lists.Map(components, e.Goal.Layout.Unit), " ")
}

// replaceAddresses edits the files of readers, and those that the commands in list print. It then restarts the API clients that read them,
// and those in more. These are recorded first, since nothing else would show after an interruption that they must restart.
func replaceAddresses(ctx context.Context, e remote.Env, m clone.Moves, readers []model.Component, list, more string) error {
	settings, err := e.Inventory().Settings(e.Goal.Layout, readers)
	if err != nil {
		return host.Errorf(e.Host.Name(), "%w; apply again", err)
	}
	if e.Goal.Host(e.ID()).FollowsMoves() {
		list += "shared_files; "
	}

	run := func(name, unit, script string, args ...string) (string, error) {
		return remote.ShDetached(ctx, e, name, unit, service.Script(e.Goal.Layout, service.ConfigFiles+moveScript+script), args...)
	}
	listed, err := run("list its configuration files", "", "{ "+list+`printf '%s\n' "$@"; } | existing`, settings...)
	if err != nil {
		return remote.WithStderr(err)
	}
	files, restarts, err := withNewAddresses(ctx, e, m, listed)
	if err != nil {
		return err
	}
	if restarts = append(restarts, strings.Fields(more)...); len(restarts) > 0 {
		const record = `mkdir -p -m 700 $AT_RUN; printf '%s\n' "$@" >>$pending_restarts`
		if _, err := run("record which components must restart", "", record, restarts...); err != nil {
			return remote.WithStderr(err)
		}
	}
	if err := remote.Write(ctx, e, files); err != nil {
		return err
	}
	_, err = run("restart components with the new addresses", "move", "restart_pending")
	return remote.WithStderr(err)
}

// withNewAddresses returns the listed files that change, and the API clients that must restart for them.
func withNewAddresses(ctx context.Context, e remote.Env, m clone.Moves, listed string) (files []host.File, restarts []string, err error) {
	at, changes := e.Goal.Layout, map[string]bool{}
	for line := range strings.Lines(listed) {
		f, reader := host.File{Secret: true}, ""
		if _, err := fmt.Sscanf(line, "%s %o %s %s", &reader, &f.Mode, &f.Owner, &f.Path); err != nil {
			return nil, nil, host.Errorf(e.Host.Name(), "list its configuration files: %q: %w", line, err)
		}
		_, f.Path, _ = strings.Cut(strings.TrimSuffix(line, "\n"), f.Owner+" ") // it may have spaces
		if _, read := changes[f.Path]; !read {
			content, err := e.Host.ReadFile(ctx, f.Path)
			if err != nil {
				return nil, nil, err
			}
			old := string(content)
			text := goal.Edited(m, f.Path, old)
			if changes[f.Path], f.Content = text != old, []byte(text); text != old {
				files = append(files, f)
			}
			if name := e.Goal.File.EndpointHost(); f.Path == goal.HostsPath && topology.Resolve(text, name) != topology.Resolve(old, name) {
				restarts = append(restarts, at.Unit(model.Kubelet), at.Unit(model.KubeProxy)) // a pod has a copy of the hosts file
			}
		}
		if changes[f.Path] {
			restarts = append(restarts, lists.Where(lists.Map(goal.APIClients, at.Unit), func(n string) bool { return n == reader })...)
		}
	}
	return files, restarts, nil
}
