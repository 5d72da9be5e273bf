package addons

import (
	"context"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

// fewPods is the most pods of a workload to explain.
const fewPods = 3

// Evidence explains the addon's pods that are not ready.
func (s Addon) Evidence(ctx context.Context, e remote.Env, since time.Time) (ev remote.Evidence) {
	selected := s.pods(e)
	if len(selected) == 0 {
		return ev
	}
	c, err := e.API(ctx)
	if err != nil {
		return remote.Evidence{Lines: []string{"its pods could not be queried: " + err.Error()}}
	}
	var pods []kubeapi.UnreadyPod
	for _, of := range selected {
		some, err := kubeapi.UnreadyPods(ctx, c.Raw, "/api/v1/namespaces/"+of.namespace+"/pods", map[string]string{"labelSelector": of.labels},
			since, fewPods)
		if pods = append(pods, some...); err != nil {
			ev.Lines = append(ev.Lines, "its pods could not be queried: "+err.Error())
		}
	}
	ev.Settled = len(ev.Lines) == 0 && len(pods) > 0
	for _, p := range pods {
		ev.Lines = append(ev.Lines, p.String())
		ev.Settled = ev.Settled && !strings.HasPrefix(p.Event, "Pulling")
	}
	if p, found := lists.Find(pods, func(p kubeapi.UnreadyPod) bool { return p.Stuck }); found {
		ev.Stuck = fmt.Errorf("the pod %s/%s cannot start (%s); for details, run: %s", p.Namespace, p.Name, p.State, p.Describe())
	}
	return ev
}

type podSelector struct{ namespace, labels string }

func (s Addon) pods(e remote.Env) (all []podSelector) {
	switch s.Name {
	case addon.AddonCoreDNS:
		return []podSelector{{"kube-system", "k8s-app=kube-dns"}}
	case addon.AddonMetricsServer:
		return []podSelector{{"kube-system", "k8s-app=metrics-server"}}
	case addon.AddonCNI:
		sets, _ := addon.Daemons(e.Goal.Artifacts.Manifest) // Do has applied it
		for _, d := range sets {
			all = append(all, podSelector{d.Namespace, metav1.FormatLabelSelector(d.Spec.Selector)})
		}
	}
	return all
}
