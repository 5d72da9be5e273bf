package remote

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// KubeadmConfig returns the configuration of an adopted cluster, which is the input of kubeadm's phases; nil if quorate generates that.
func KubeadmConfig(ctx context.Context, e Env) ([]byte, error) {
	if !e.Goal.Layout.Origins.AdoptedKubeadm() {
		return nil, nil
	}
	if e.addedAsVoter() {
		if text, err := e.Host.ReadFile(ctx, KubeadmCopy(e)); err == nil {
			return text, nil
		}
	}
	c, err := e.API(ctx)
	if err != nil {
		if text, err := RestoredKubeadm(ctx, e); err == nil {
			return text, nil
		}
		return nil, fmt.Errorf("read the kubeadm configuration from the cluster: %w", err)
	}
	return c.KubeadmConfiguration(ctx)
}

// RunPhases runs `kubeadm init phase …`. The configuration file is removed afterwards, and does not survive a reboot.
func RunPhases(ctx context.Context, e Env, config []byte, phases ...[]string) ([]byte, error) {
	name := "kubeadm-" + strings.Join(phases[0][:min(2, len(phases[0]))], "-") // phases of several steps run in parallel
	file := path.Join(e.Goal.Layout.Own.Stage, name+".yaml")
	if _, err := e.Host.WriteFiles(ctx, []host.File{{Path: file, Content: config, Mode: 0o600}}); err != nil {
		return nil, err
	}
	var last host.Result
	var err error
	for _, p := range phases {
		args := append([]string{BinaryPath(e, "kubeadm"), "init", "phase"}, p...)
		if last, err = e.Host.Run(ctx, host.Cmd{Args: append(args, "--config", file), Unit: name}); err != nil {
			if exit, is := errors.AsType[*host.ExitError](err); is { // errors show only the last line
				exit.Stderr = strings.TrimSuffix(strings.TrimSpace(exit.Stderr), "To see the stack trace of this error execute with --v=5 or higher")
			}
			return nil, fmt.Errorf("kubeadm init phase %s: %w", strings.Join(p, " "), err)
		}
	}
	_, err = Sh(ctx, e, "remove "+file, `rm -f "$1"`, file)
	return last.Stdout, err
}

// KubeadmCopy returns where the survivor keeps kubeadm's configuration until the restore ends. recover.sh removes it. A host that
// joins etcd as a voter gets a copy there too.
func KubeadmCopy(e Env) string { return e.Goal.Layout.Own.Restore + ".kubeadm" }

// RestoredKubeadm reads KubeadmCopy from the survivor.
func RestoredKubeadm(ctx context.Context, e Env) ([]byte, error) {
	for _, id := range e.Have.Critical() {
		if !e.Have.Hosts[id].Etcd.Recovery.Chosen.NewHosts.IsEmpty() {
			return e.On(id).ReadFile(ctx, KubeadmCopy(e))
		}
	}
	return nil, errors.New("no restore onto new hosts is in progress")
}

// SetAPIEndpoint updates a node's entry in kubeadm's ClusterStatus, if the cluster has one. An empty address removes the entry.
func SetAPIEndpoint(ctx context.Context, e Env, c *kubeapi.Client, node, address string) error {
	if !e.Goal.Layout.Origins.AdoptedKubeadm() || release.NoClusterStatus.In(e.Goal.Artifacts.Versions.Kubernetes) {
		return nil
	}
	return c.EditConfigMap(ctx, "kube-system", "kubeadm-config", "ClusterStatus", func(old []byte) ([]byte, error) {
		return kubeadm.WithAPIEndpoint(old, node, address, e.Goal.Layout.APIServer.Port)
	})
}
