package certs

import (
	"context"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/render/component"
)

// readOnce are the components that read their kubeconfig only at startup.
var readOnce = []model.Component{model.ControllerManager, model.Scheduler, model.Kubelet, model.KubeProxy}

// renew reissues adopted certificates that expire soon, or whose CA is being replaced. A component with a certificate in its kubeconfig
// is restarted, and so is a kubelet that reads its serving certificate only once. An API server that must restart has its own step.
func (s Issue) renew(ctx context.Context, e remote.Env, h *goal.Host) error {
	certs := adoptedCerts(e, h)
	if len(certs) == 0 {
		return nil
	}
	found, _, err := remote.Gather(ctx, e.Host, slices.AppendSeq(slices.Collect(maps.Keys(certs)), maps.Values(certs)))
	if err != nil {
		return err
	}
	if err := checkWorkerCerts(*e.Shared, h, found); err != nil {
		return err
	}
	files, err := clone.Renewed(found, certs, *e.Shared, time.Now(), h.Certs...)
	if err != nil {
		return host.Errorf(e.Host.Name(), "%w", err)
	}
	readers, err := kubeconfigReaders(ctx, e, h)
	if err != nil {
		return err
	}
	var others, confs []host.File
	for _, f := range files {
		if len(readers[f.Path]) > 0 {
			confs = append(confs, f)
		} else {
			others = append(others, f)
		}
	}
	if err := remote.Write(ctx, e, others); err != nil {
		return err
	}
	kubelet := e.Goal.Layout.Service(model.Kubelet)
	if len(others) == 0 || component.KubeletRereads(e.Goal.Base.Spec.Kubernetes.Version) ||
		!slices.Contains(slices.Concat(slices.Collect(maps.Values(readers))...), kubelet) {
		kubelet = ""
	}
	for _, f := range confs {
		if err := s.exchange(ctx, e, f, readers[f.Path]); err != nil {
			return err
		}
		if slices.Contains(readers[f.Path], kubelet) {
			kubelet = ""
		}
	}
	if kubelet == "" && len(confs) == 0 {
		return nil
	}
	// An observation does not count a process that has just started, so another step would start it again.
	_, err = remote.Sh(ctx, e, "wait for the restarted components", `[ -z "$1" ] || systemctl try-restart --no-block "$1"; sleep 2`, kubelet)
	return err
}

// kubeconfigReaders returns the adopted units of a host, keyed by the kubeconfig that they read at startup.
func kubeconfigReaders(ctx context.Context, e remote.Env, h *goal.Host) (map[string][]string, error) {
	readers := map[string][]string{}
	if at := e.Goal.Layout; h.RenewsKubeletConf() && len(e.KubeletEmbedded) > 0 && !e.Shared.Replaced(e.KubeletEmbedded) {
		readers[at.Kubelet.Kubeconfig] = []string{at.Service(model.Kubelet)} // a rotation has a step for that restart
	}
	for _, v := range e.Goal.ClonedUnits(model.HostID(h.Node.Name)) {
		if !slices.Contains(readOnce, v) {
			continue
		}
		unit := e.Goal.Layout.Service(v)
		u, err := remote.ReadUnit(ctx, e.Host, unit, v)
		if err != nil {
			return nil, err
		}
		conf := u.ResolvedFlags().One("kubeconfig")
		readers[conf] = append(readers[conf], unit)
	}
	return readers, nil
}

// exchange replaces a kubeconfig and restarts its readers in a single script. A process that kept the old one would be rejected weeks
// later.
func (s Issue) exchange(ctx context.Context, e remote.Env, f host.File, units []string) error {
	at := f.Path
	f.Path += ".quorate"
	if _, err := e.Host.WriteFiles(ctx, []host.File{f}); err != nil {
		return err
	}
	kept, err := remote.ShDetached(ctx, e, "replace a kubeconfig", "renew", `conf=$1 k=$2/$(date -u +%Y%m%dT%H%M%SZ)$1; shift 2
mkdir -p -m 700 "${k%"$conf"}"; mkdir -p "${k%/*}"; cp -p "$conf" "$k"
mv -f "$conf.quorate" "$conf"
systemctl try-restart --no-block "$@"
echo "$k"`, append([]string{at, e.Goal.Layout.Own.Kept}, units...)...)
	if err == nil {
		e.Keep(at, kept)
	}
	return err
}
