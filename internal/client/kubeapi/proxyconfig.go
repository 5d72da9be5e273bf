package kubeapi

import (
	"context"
	"encoding/json"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"quorate.dev/quorate/internal/config/revision"
	"quorate.dev/quorate/internal/util/limits"
)

// ProxyLabel selects kubeadm's kube-proxy pods.
const ProxyLabel = "k8s-app=kube-proxy"

const (
	proxyConfigPath = "/api/v1/namespaces/kube-system/configmaps/kube-proxy"
	proxyConfigKey  = "config.conf"
	rolloutKey      = "quorate.dev/rollout"
)

// ProxyConfig is kube-proxy's configuration, and the progress of its rollout. That is an annotation of the same ConfigMap, so that both
// change in one write.
type ProxyConfig struct {
	Text     string   `json:"-"`
	Digest   string   `json:"digest"`             // of the text that quorate wrote
	Previous string   `json:"previous,omitempty"` // the text that a failure restores
	Behind   []string `json:"behind,omitempty"`   // the nodes that had yet to load that one
	Pending  []string `json:"pending,omitempty"`  // the nodes that have yet to load the text
	Updated  []string `json:"updated,omitempty"`  // the nodes on which it works, while others are pending
	// Begun is when the ConfigMap last had the previous text, by the operator's clock.
	Begun time.Time `json:"begun,omitzero"`
	// FormerMode is the mode from which quorate has switched to nftables.
	FormerMode string `json:"formerMode,omitempty"`

	version string
}

// Working returns the latest text that is not waiting for its first node.
func (p ProxyConfig) Working() string {
	if len(p.Pending) > 0 && len(p.Updated) == 0 {
		return p.Previous
	}
	return p.Text
}

// ProxyConfig returns the configuration of kubeadm's kube-proxy, or fs.ErrNotExist.
func (c *Client) ProxyConfig(ctx context.Context) (p ProxyConfig, err error) {
	var m corev1.ConfigMap
	if err := c.get(ctx, proxyConfigPath, &m); err != nil {
		return p, err
	}
	p.Text, p.version = m.Data[proxyConfigKey], m.ResourceVersion
	if json.Unmarshal([]byte(m.Annotations[rolloutKey]), &p) != nil || p.Digest != revision.Digest([]byte(p.Text)) {
		p.Previous = p.Text // never revert someone else's edit
	}
	return p, nil
}

// EditProxyConfig changes that configuration, and returns the result. It has its own field manager, because Readers would take a newer
// timestamp of the common one for a change to the kubeconfig.
func (c *Client) EditProxyConfig(ctx context.Context, edit func(*ProxyConfig)) (p ProxyConfig, err error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	err = retry.RetryOnConflict(retry.DefaultRetry, func() (err error) {
		if p, err = c.ProxyConfig(ctx); err != nil {
			return err
		}
		if edit(&p); len(p.Pending) == 0 {
			p.Previous, p.Behind, p.Updated, p.Begun = "", nil, nil, time.Time{}
		}
		p.Digest = revision.Digest([]byte(p.Text))
		progress, err := json.Marshal(p)
		if err != nil {
			return err
		}
		body, err := json.Marshal(map[string]any{"data": map[string]string{proxyConfigKey: p.Text},
			"metadata": map[string]any{"resourceVersion": p.version, "annotations": map[string]string{rolloutKey: string(progress)}}})
		if err != nil {
			return err
		}
		r := c.Rest.Patch(types.MergePatchType).AbsPath(proxyConfigPath).Param("fieldManager", fieldManager+"-rollout").Body(body)
		return c.failed("patch "+proxyConfigPath, r.Do(ctx).Error())
	})
	return p, err
}

// ProxyPods returns the kube-proxy pods on a node, or all of them if node is "".
func (c *Client) ProxyPods(ctx context.Context, node string) ([]corev1.Pod, error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	r := c.Rest.Get().AbsPath("/api/v1/namespaces/kube-system/pods").Param("labelSelector", ProxyLabel)
	if node != "" {
		r = r.Param("fieldSelector", "spec.nodeName="+node)
	}
	var list corev1.PodList
	err := r.Do(ctx).Into(&list)
	return list.Items, c.failed("list the pods "+ProxyLabel, err)
}
