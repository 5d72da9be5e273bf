package kubeapi

import (
	"context"
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/retry"
)

// recoveryAnnotation holds the ID of the recovery that has changed the etcd URLs in a ConfigMap.
const recoveryAnnotation = "quorate.dev/etcd-recovery"

const urlWithPort = `https?://(\[[0-9A-Fa-f:]+\]|[\w.-]+):\d+`

var urlList = regexp.MustCompile(urlWithPort + `(\s*,\s*` + urlWithPort + `)*`)

// SetEtcdURLs replaces a workload's list of URLs in every key of its ConfigMap, because another key may repeat it, such as a CNI
// configuration. It reports whether this recovery has changed the ConfigMap, now or earlier.
func (c *Client) SetEtcdURLs(ctx context.Context, w EtcdClient, urls, recovery string) (changed bool, err error) {
	namespace, name, _ := strings.Cut(w.ConfigMap, "/")
	path := "/api/v1/namespaces/" + namespace + "/configmaps/" + name
	replace := func(list string) string {
		if list == strings.TrimSpace(w.URLs) {
			return urls
		}
		return list
	}

	err = retry.RetryOnConflict(retry.DefaultRetry, func() error {
		var m corev1.ConfigMap
		if err := c.get(ctx, path, &m); err != nil {
			return err
		}

		edits := map[string]string{}
		for key, text := range m.Data {
			if edited := urlList.ReplaceAllStringFunc(text, replace); edited != text {
				edits[key] = edited
			}
		}
		changed = len(edits) > 0 || m.Annotations[recoveryAnnotation] == recovery
		if len(edits) == 0 {
			return nil
		}

		metadata := map[string]any{"resourceVersion": m.ResourceVersion, "annotations": map[string]string{recoveryAnnotation: recovery}}
		return c.MergePatch(ctx, path, map[string]any{"metadata": metadata, "data": edits})
	})
	return changed, err
}

// RolloutRestart has a workload's controller replace its pods according to its update strategy, as kubectl does.
func (c *Client) RolloutRestart(ctx context.Context, path string) error {
	metadata := map[string]any{"annotations": map[string]string{"kubectl.kubernetes.io/restartedAt": time.Now().Format(time.RFC3339)}}
	return c.MergePatch(ctx, path, map[string]any{"spec": map[string]any{"template": map[string]any{"metadata": metadata}}})
}
