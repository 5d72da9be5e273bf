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

// CopyHostsEntries gives a new host the names that the one it is cloned from resolves through /etc/hosts.
func CopyHostsEntries(ctx context.Context, e remote.Env) error {
	have := e.Have.Hosts[e.ID()].Components
	isNew := have[model.Kubelet].Disk.Is("") && have[model.APIServer].Disk.Is("")
	if !isNew || !e.Goal.Layout.Origins.Cloned(model.Kubelet) {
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

func originalHosts(ctx context.Context, e remote.Env) (clone.Pair, string, error) {
	if saved, ok := e.Goal.SavedHost(model.APIServer); ok && beingRestored(e) {
		return goal.Pair(saved, e.Goal.Host(e.ID()).Node), saved.HostsFile, nil
	}

	from, none := ControlPlaneNode(e)
	if !e.Goal.Host(e.ID()).Node.ControlPlane { // a control plane node may map the endpoint to itself
		_, from, none = source(e, model.Kubelet)
	}
	if none != nil {
		e.Say("%s: there is no host to copy the names in %s from; add any that it needs yourself", e.ID(), goal.HostsPath)
		return clone.Pair{}, "", nil
	}
	text, err := from.ReadFile(ctx, goal.HostsPath)
	return PairFrom(e, model.HostID(from.Name())), string(text), err
}
