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

	for _, w := range clients {
		if mayNeedRepointing(e.Goal, w) {
			repoint(ctx, e, c, w)
		}
	}
	return ctx.Err()
}

func repoint(ctx context.Context, e remote.Env, c *kubeapi.Client, w kubeapi.EtcdClient) {
	changed, err := c.SetEtcdURLs(ctx, w, e.Goal.MemberURLs(), e.Recovery.ID)
	if err != nil {
		e.Say("warning: could not update the etcd members in the ConfigMap %s: %v", w.ConfigMap, err)
		return
	}
	if !changed {
		return
	}

	updated := "updated the etcd members in the ConfigMap " + w.ConfigMap
	if err := c.RolloutRestart(ctx, w.Path); err != nil {
		e.Say("warning: %s, but could not restart %s: %v; delete its pods, and update your own manifests", updated, w.Workload, err)
		return
	}
	e.Say("%s, and requested a restart of %s; update your own manifests too, and delete any pods that its controller does not replace",
		updated, w.Workload)
}

// mayNeedRepointing also holds for a ConfigMap that already has the new members: an interrupted run may not have restarted its workloads.
func mayNeedRepointing(g *goal.Goal, w kubeapi.EtcdClient) bool {
	isOther := func(url string) bool {
		url = strings.TrimSpace(url)
		address := etcd.HostOf(url)
		return !g.IsLost(address) || url != g.Layout.Etcd.ClientURL(address)
	}
	allLost := !slices.ContainsFunc(strings.Split(w.URLs, ","), isOther)
	return w.ConfigMap != "" && (allLost || w.URLs == g.MemberURLs())
}
