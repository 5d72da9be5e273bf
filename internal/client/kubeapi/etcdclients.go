package kubeapi

import (
	"context"
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/retry"
)

// SetEtcdURLs replaces a workload's URLs in every key of its ConfigMap, with one write. Another key may repeat them, such as a CNI
// configuration.
func (c *Client) SetEtcdURLs(ctx context.Context, w EtcdClient, urls string) error {
	namespace, name, _ := strings.Cut(w.ConfigMap, "/")
	path := "/api/v1/namespaces/" + namespace + "/configmaps/" + name
	old, err := regexp.Compile(regexp.QuoteMeta(strings.TrimSpace(w.URLs)) + `\b`) // not the start of a longer port
	if err != nil {
		return err
	}

	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		var m corev1.ConfigMap
		if err := c.get(ctx, path, &m); err != nil {
			return err
		}

		for key, text := range m.Data {
			m.Data[key] = old.ReplaceAllLiteralString(text, urls)
		}
		return c.MergePatch(ctx, path, map[string]any{"metadata": map[string]any{"resourceVersion": m.ResourceVersion}, "data": m.Data})
	})
}

// RolloutRestart has a workload's controller replace its pods according to its update strategy, as kubectl does.
func (c *Client) RolloutRestart(ctx context.Context, path string) error {
	metadata := map[string]any{"annotations": map[string]string{"kubectl.kubernetes.io/restartedAt": time.Now().Format(time.RFC3339)}}
	return c.MergePatch(ctx, path, map[string]any{"spec": map[string]any{"template": map[string]any{"metadata": metadata}}})
}
