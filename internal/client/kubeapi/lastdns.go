package kubeapi

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// dnsStart is how long a new DNS pod may take to become ready before a drain stops waiting for it.
const dnsStart = 2 * time.Minute

// dnsEvictions keeps parallel drains from each relying on the other's DNS pod.
var dnsEvictions sync.Mutex

// EvictSparingDNS is like Evict, but holds back the last ready DNS pod while another is being replaced. Many installers, including kubeadm,
// give CoreDNS no disruption budget.
func (c *Client) EvictSparingDNS(ctx context.Context, p Pod) (held string, err error) {
	if p.Namespace != metav1.NamespaceSystem {
		return c.Evict(ctx, p)
	}
	dnsEvictions.Lock()
	defer dnsEvictions.Unlock()

	// The two differ while the Service is being switched to another Deployment.
	for _, list := range []func(context.Context) ([]corev1.Pod, error){c.dnsPodsByLabel, c.dnsPodsByService} {
		replicas, err := list(ctx)
		if err != nil {
			return "", err
		}
		if awaitsReplica(p.Name, replicas, time.Now()) {
			return "it is the last ready replica of a DNS server, and another is starting", nil
		}
	}
	return c.Evict(ctx, p)
}

// awaitsReplica reports whether a pod is the only ready replica, and another is likely to be ready soon.
func awaitsReplica(name string, replicas []corev1.Pod, now time.Time) bool {
	var ready []string
	coming := false
	for _, p := range replicas {
		switch {
		case p.DeletionTimestamp != nil: // its replacement may not exist yet
			coming = coming || p.DeletionTimestamp.After(now)
		case PodReady(&p):
			ready = append(ready, p.Name)
		case !slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Reason == corev1.PodReasonUnschedulable }):
			coming = coming || now.Sub(p.CreationTimestamp.Time) < dnsStart
		}
	}
	return coming && slices.Equal(ready, []string{name})
}
