package kubeapi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/types"
)

// ProxyPath is the API path of kubeadm's kube-proxy DaemonSet.
const ProxyPath = "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy"

// ProxyImage returns the image of kubeadm's kube-proxy, or "" if there is none. The image is unproven until the first pods with it
// are available, because the DaemonSet replaces no others until then.
func (c *Client) ProxyImage(ctx context.Context) (image string, unproven bool, err error) {
	var d appsv1.DaemonSet
	if err := c.get(ctx, ProxyPath, &d); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", false, err
	}
	for _, of := range d.Spec.Template.Spec.Containers {
		if of.Name == "kube-proxy" {
			image = of.Image
		}
	}
	is := d.Status
	return image, d.Spec.UpdateStrategy.Type == appsv1.RollingUpdateDaemonSetStrategyType && (is.ObservedGeneration < d.Generation ||
		is.DesiredNumberScheduled > 0 && is.UpdatedNumberScheduled <= is.NumberUnavailable), nil
}

// SetProxyImage changes only the image in the DaemonSet.
func (c *Client) SetProxyImage(ctx context.Context, image string) error {
	return c.setImage(ctx, ProxyPath, "kube-proxy", image)
}

func (c *Client) setImage(ctx context.Context, path, container, image string) error {
	return c.patch(ctx, path, types.StrategicMergePatchType,
		fmt.Appendf(nil, `{"spec":{"template":{"spec":{"containers":[{"name":%q,"image":%q}]}}}}`, container, image))
}
