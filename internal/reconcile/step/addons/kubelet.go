package addons

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/render/kubeletconfig"
)

// afterKubelets lets the ConfigMap have only settings that the kubelets run with. The cluster file is stored last, because the difference
// from the stored one shows which settings were edited.
func afterKubelets(have, want model.Cluster, name string) error {
	err := run.KubeletsConfigured(have, want)
	if err == nil && name == goal.ClusterAddon && model.Same(have.Addons[goal.KubeletAddon], model.Valid(model.Older)) {
		return errors.New("the kubelet configuration in the cluster has not been updated yet")
	}
	return err
}

// editKubeletConfig writes the edited fields to the ConfigMaps that kubeadm join and kubeadm upgrade read.
func editKubeletConfig(ctx context.Context, e remote.Env, c *kubeapi.Client) error {
	cluster, err := c.KubeadmConfiguration(ctx)
	if err != nil {
		return err
	}
	configs, err := c.KubeletConfigurations(ctx, cluster)
	for name := range configs {
		err = errors.Join(err, c.EditConfigMap(ctx, "kube-system", name, kubeapi.KubeletKey, func(old []byte) ([]byte, error) {
			return kubeletconfig.Merge(old, kubeletconfig.For(e.Goal.File, "", e.Goal.KubeletFields).Fields)
		}))
	}
	return err
}
