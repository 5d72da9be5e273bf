package kubeapi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/release"
)

const (
	kubeadmPath = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config"
	kubeadmKey  = "ClusterConfiguration"
)

// KubeadmConfiguration returns the configuration that kubeadm stores in the cluster, or fs.ErrNotExist.
func (c *Client) KubeadmConfiguration(ctx context.Context) ([]byte, error) {
	m, err := c.configMap(ctx, kubeadmPath)
	if err != nil {
		return nil, err
	}
	return []byte(m[kubeadmKey]), nil
}

// EditConfigMap changes one key, and starts over if the object is modified concurrently. It returns fs.ErrNotExist if there is no such
// ConfigMap.
func (c *Client) EditConfigMap(ctx context.Context, namespace, name, key string, edit func(old []byte) ([]byte, error)) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error { return c.editConfigMap(ctx, namespace, name, key, edit) })
}

func (c *Client) editConfigMap(ctx context.Context, namespace, name, key string, edit func(old []byte) ([]byte, error)) error {
	path := "/api/v1/namespaces/" + namespace + "/configmaps/" + name
	var m corev1.ConfigMap
	if err := c.get(ctx, path, &m); err != nil {
		return err
	}
	text, err := edit([]byte(m.Data[key]))
	if err != nil {
		return fmt.Errorf("ConfigMap %s/%s: %w", namespace, name, err)
	}
	if string(text) == m.Data[key] {
		return nil
	}
	return c.MergePatch(ctx, path, map[string]any{"metadata": map[string]any{"resourceVersion": m.ResourceVersion},
		"data": map[string]string{key: string(text)}})
}

const criSocketKey = "kubeadm.alpha.kubernetes.io/cri-socket"

// SetCRISocket sets the annotation from which kubeadm reads a node's container runtime.
func (c *Client) SetCRISocket(ctx context.Context, node, socket string) error {
	return c.MergePatch(ctx, NodePath(node), map[string]any{"metadata": map[string]any{"annotations": map[string]any{criSocketKey: socket}}})
}

// KubeletConfigMap returns the name of the ConfigMap in kube-system from which a version of kubeadm reads the kubelet's configuration.
func KubeletConfigMap(version string) string {
	if release.UnversionedKubeletConfig.In(version) {
		return "kubelet-config"
	}
	return "kubelet-config-" + release.Series(version)
}

// KubeletKey is the key of the configuration in that ConfigMap.
const KubeletKey = "kubelet"

// KubeletConfigurations returns the kubelet configurations that go with kubeadm's ClusterConfiguration, by the name of their ConfigMap.
// A feature gate selects the name in some versions, so both are tried.
func (c *Client) KubeletConfigurations(ctx context.Context, cluster []byte) (map[string]string, error) {
	names := []string{"kubelet-config"}
	var of struct{ KubernetesVersion string }
	if yaml.Unmarshal(cluster, &of) == nil && !release.Recent.In(of.KubernetesVersion) {
		names = append(names, "kubelet-config-"+release.Series(of.KubernetesVersion))
	}
	configs := map[string]string{}
	for _, name := range names {
		data, err := c.ConfigMap(ctx, "kube-system", name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if data[KubeletKey] != "" {
			configs[name] = data[KubeletKey]
		}
	}
	return configs, nil
}
