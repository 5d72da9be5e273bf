package recovery

import (
	"context"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// repointEtcdClients gives the new members to the workloads that read only lost ones from a ConfigMap, as a network plugin may. A failure
// is a warning, because an admission webhook that is down must not keep the controllers from starting.
func repointEtcdClients(ctx context.Context, e remote.Env, c *kubeapi.Client) error {
	if !slices.ContainsFunc(e.Recovery.Outside, e.Goal.IsLost) {
		return nil
	}

	_, clients, err := c.FixedServers(ctx)
	if err != nil {
		e.Say("warning: could not check all workloads for the addresses of lost etcd members: %v", err)
	}

	members := e.Goal.MemberURLs()
	for _, w := range clients {
		if !needsRepointing(e.Goal, w) {
			continue
		}
		if err := c.SetEtcdURLs(ctx, w, members); err != nil {
			e.Say("warning: could not set the new etcd members in ConfigMap %s: %v", w.ConfigMap, err)
			continue
		}
		if err := c.RolloutRestart(ctx, w.Path); err != nil {
			e.Say("warning: ConfigMap %s has the new etcd members, but %s could not be restarted: %v; delete its pods", w.ConfigMap, w.Workload, err)
			continue
		}
		e.Say("ConfigMap %s now has the etcd members %s, and a rolling restart of %s is requested; update your own manifests too",
			w.ConfigMap, members, w.Workload)
	}
	return ctx.Err()
}

// needsRepointing also holds for a ConfigMap that already has the new members: an interrupted run may not have restarted its workloads.
func needsRepointing(g *goal.Goal, w kubeapi.EtcdClient) bool {
	isOther := func(url string) bool {
		url = strings.TrimSpace(url)
		address := etcd.HostOf(url)
		return !g.IsLost(address) || url != g.Layout.Etcd.ClientURL(address)
	}
	allLost := !slices.ContainsFunc(strings.Split(w.URLs, ","), isOther)
	return w.ConfigMap != "" && (allLost || w.URLs == g.MemberURLs())
}
