package addons

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// proxyTime is how long a kube-proxy pod may take to be replaced and to write its rules.
const proxyTime = 3 * time.Minute

var (
	errProxyFailed = errors.New("kube-proxy failed")
	errNotQueried  = errors.New("could not run the query on the node")
)

//go:embed proxyleftovers.sh
var proxyLeftovers string

// proxyConfig has the fields of kube-proxy's configuration that are needed to check it.
type proxyConfig struct{ Mode, MetricsBindAddress string }

// loadProxy replaces the node's kube-proxy pod, and waits until the new one works.
func loadProxy(ctx context.Context, e remote.Env, c *kubeapi.Client, config kubeapi.ProxyConfig) error {
	var want proxyConfig
	if err := yaml.Unmarshal([]byte(config.Text), &want); err != nil {
		return fmt.Errorf("read kube-proxy's configuration: %w", err)
	}
	old, err := c.ProxyPods(ctx, string(e.ID()))
	if err != nil {
		return err
	}
	if err := c.RestartPods(ctx, "kube-system", kubeapi.ProxyLabel, string(e.ID())); err != nil {
		return err
	}
	for begun := time.Now(); ; {
		if err = proxyReplaced(ctx, c, string(e.ID()), old); err == nil {
			err = proxySynced(ctx, e, want)
		}
		if err == nil || errors.Is(err, errProxyFailed) {
			break
		}
		if time.Since(begun) > proxyTime {
			return fmt.Errorf("kube-proxy could not be verified within %.0f minutes: %w", proxyTime.Minutes(), err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(500 * time.Millisecond):
		}
	}
	if err == nil && want.Mode == "nftables" && config.FormerMode != "" {
		if left, err := remote.Sh(ctx, e, "look for kube-proxy's old rules", proxyLeftovers); err != nil {
			e.Say("warning: %v", err)
		} else if strings.TrimSpace(left) != "" {
			e.Say("warning: kube-proxy could not remove all of its %s rules; reboot %s to remove them", config.FormerMode, e.ID())
		}
	}
	return err
}

// proxyReplaced checks that the old pods are gone, and that a new one runs and has never exited.
func proxyReplaced(ctx context.Context, c *kubeapi.Client, node string, old []corev1.Pod) error {
	pods, err := c.ProxyPods(ctx, node)
	if err != nil {
		return err
	}
	if len(pods) != 1 || slices.ContainsFunc(old, func(p corev1.Pod) bool { return p.UID == pods[0].UID }) {
		return errors.New("its pod has not been replaced")
	}
	for _, s := range pods[0].Status.ContainerStatuses {
		if exit := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated); exit != nil && pods[0].DeletionTimestamp == nil {
			log, err := c.Raw(ctx, "/api/v1/namespaces/kube-system/pods/"+pods[0].Name+"/log",
				map[string]string{"container": s.Name, "tailLines": "3", "previous": fmt.Sprint(s.State.Terminated == nil)})
			if err != nil {
				return fmt.Errorf("%w with exit status %d", errProxyFailed, exit.ExitCode)
			}
			return fmt.Errorf("%w with exit status %d: %q", errProxyFailed, exit.ExitCode, strings.TrimSpace(string(log)))
		}
	}
	if pods[0].Status.Phase != corev1.PodRunning {
		return errors.New("its new pod is not running")
	}
	return nil
}

var hasSynced = regexp.MustCompile(`(?m)^kubeproxy_sync_proxy_rules_last_timestamp_seconds\S* [1-9]`)

// proxySynced checks kube-proxy's mode and metrics. Its pod is Ready, and its health check passes, before it has written any rule.
func proxySynced(ctx context.Context, e remote.Env, want proxyConfig) error {
	address, port, err := net.SplitHostPort(want.MetricsBindAddress)
	if err != nil {
		address, port = want.MetricsBindAddress, e.Goal.Layout.KubeProxy.MetricsPort
	}
	if address == "" || net.ParseIP(address).IsUnspecified() {
		address = "localhost"
	}
	out, err := remote.Sh(ctx, e, "query kube-proxy", `curl -qgfsS --noproxy '*' -m 10 -w '\n' "$1/proxyMode" "$1/metrics"`,
		"http://"+net.JoinHostPort(address, port))
	switch mode, metrics, _ := strings.Cut(out, "\n"); {
	case errors.As(err, new(*host.ExitError)):
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", errNotQueried, err)
	case mode == "" && want.Mode != "":
		return errors.New("it has not reported its mode")
	case want.Mode != "" && mode != want.Mode:
		return fmt.Errorf("%w to use the mode %q of its ConfigMap, and reports %q", errProxyFailed, want.Mode, mode)
	case !hasSynced.MatchString(metrics) && release.ProxySyncMetric.In(e.Goal.Artifacts.Versions.Kubernetes):
		return errors.New("it has not written its rules")
	}
	return nil
}
