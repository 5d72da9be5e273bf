package sibling

import (
	"context"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// CopyHostsEntries gives a cloned host the names that a control plane node, or the one in the backup, resolves through /etc/hosts.
func CopyHostsEntries(ctx context.Context, e remote.Env) error {
	if !e.Goal.Layout.Origins.Cloned(model.Kubelet) {
		return nil
	}
	pair, original, err := originalHosts(ctx, e)
	if err != nil {
		return err
	}
	own, err := e.Host.ReadFile(ctx, goal.HostsPath)
	if err != nil {
		return err
	}

	names := lists.Map(e.Goal.IDs(), func(id model.HostID) string { return string(id) })
	lines := pair.HostsEntries(original, string(own), names)
	lost := lists.Where(lines, func(line string) bool { return e.Goal.IsLost(strings.Fields(line)[0]) })
	if len(lost) > 0 {
		e.Say("%s: not copied to %s, because the address is a lost host's: %s", e.ID(), goal.HostsPath, strings.Join(lost, "; "))
	}

	lines = lists.Without(lines, lost)
	if len(lines) == 0 {
		return nil
	}
	_, err = host.Output(ctx, e.Host, host.Script{What: "add names to " + goal.HostsPath, Text: `cat >>"$1"`, Args: []string{goal.HostsPath},
		Stdin: strings.NewReader("\n" + strings.Join(lines, "\n") + "\n")})
	if err == nil {
		e.Say("%s: copied from %s on %s: %s", e.ID(), goal.HostsPath, pair.From.Name, lists.Abridge(lines, "; ", 10))
	}
	return err
}

// originalHosts returns no text if there is no source. CopyPullSettings reports that.
func originalHosts(ctx context.Context, e remote.Env) (clone.Pair, string, error) {
	if saved, ok := e.Goal.SavedHost(model.APIServer); ok && beingRestored(e) {
		return goal.Pair(saved, e.Goal.Host(e.ID()).Node), saved.HostsFile, nil
	}

	from, none := ControlPlaneNode(e)
	if none != nil {
		return clone.Pair{}, "", nil
	}
	text, err := from.ReadFile(ctx, goal.HostsPath)
	return PairFrom(e, model.HostID(from.Name())), string(text), err
}
