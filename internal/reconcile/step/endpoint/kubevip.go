package endpoint

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// KubeVIPRule proposes kube-vip for the control plane nodes on which it is missing, stopped or outdated.
func KubeVIPRule(have *model.Host, at precond.Host, c model.Cluster) []plan.Step {
	pod := have.KubeVIP
	if c.KubeVIP.Address == "" || !at.Want.Roles.Has(model.ControlPlane) || !have.Up() || pod.Running && !pod.Stale {
		return nil
	}
	if !pod.Installed && have.Origin.Found() { // it is not added to an adopted node
		return nil
	}
	return []plan.Step{RunKubeVIP{at, c.KubeVIP, pod}}
}

// RunKubeVIP gives a control plane node a copy of another one's kube-vip static pod, so that it can take over the endpoint's address. If
// the node has a manifest already, the step only waits for the pod, or restarts one that has a stale kubeconfig.
type RunKubeVIP struct {
	precond.Host
	vip model.KubeVIP
	pod model.KubeVIPPod
}

func (s RunKubeVIP) About() plan.About {
	about := plan.About{Kind: "run-kube-vip", Host: s.ID, Title: "wait for kube-vip", Why: "not running"}
	if s.pod.Running {
		about.Title, about.Why, about.Exclusive = "restart kube-vip", "it reads its kubeconfig only at startup", "restart of the control plane"
	} else if !s.pod.Installed {
		about.Title = "start kube-vip"
		about.Why = fmt.Sprintf("a copy of the static pod on %s, so that this node can take over %s", s.vip.Source, s.vip.Address)
	}
	return about
}

func (s RunKubeVIP) Need(c model.Cluster) error {
	if err := s.Prepared(c); err != nil {
		return err
	}
	// With BGP, kube-vip attracts traffic as soon as it starts.
	h, serving := c.At(s.ID), c.Serving()
	if !slices.Contains(serving, s.ID) || !h.Runs(model.Kubelet) {
		return errors.New("its API server and kubelet are not both running yet")
	}
	if !s.pod.Running {
		return nil
	}
	if c.LacksCAs(h) || !model.Same(h.Certs, s.Want.Certs) {
		return errors.New("its kubeconfig has not been updated yet")
	}
	for _, id := range serving {
		if s.ID == c.KubeVIP.Holder && id != s.ID && c.Hosts[id].KubeVIP.Stale {
			return fmt.Errorf("kube-vip on %s restarts first, so that it can take over the address", id)
		}
	}
	return nil
}

func (s RunKubeVIP) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.KubeVIP = model.KubeVIPPod{Installed: true, Running: true, Updated: h.KubeVIP.Updated}
	})
}

func (s RunKubeVIP) Interim(c *model.Cluster) {
	if s.pod.Running {
		c.Edit(s.ID, func(h *model.Host) { h.KubeVIP = model.KubeVIPPod{Installed: true, Updated: h.KubeVIP.Updated} })
	}
}

// deviceScript prints the interface through which the host reaches an address or name.
const deviceScript = `ip -o route get "$(getent ahosts "$1" | awk '{ print $1; exit }')" | sed -n 's/.* dev \([^ ]*\).*/\1/p' | grep .`

func (s RunKubeVIP) Do(ctx context.Context, e remote.Env) error {
	if s.pod.Running {
		return s.restart(ctx, e)
	} else if s.pod.Installed {
		return nil
	}
	source := e.On(s.vip.Source)
	if source == nil {
		return fmt.Errorf("kube-vip's manifest is copied from %s, which does not respond; apply again", s.vip.Source)
	}
	original, err := source.ReadFile(ctx, s.vip.Manifest)
	if err != nil {
		return err
	}
	device, err := remote.Sh(ctx, e, "find the interface for "+s.vip.Address, deviceScript, s.vip.Address)
	if err != nil {
		return err
	}
	pair := clone.Pair{From: clone.Host{Address: s.vip.SourceAddress}, To: clone.Host{Name: string(s.ID), Address: s.Want.Address}}
	text, mounted, err := pair.KubeVIP(original, device)
	if err != nil {
		return fmt.Errorf("%s of %s: %w", s.vip.Manifest, s.vip.Source, err)
	}
	missing, err := remote.Absent(ctx, e.Host, mounted)
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return fmt.Errorf("kube-vip mounts %s, which %s does not have; copy that from %s, then apply again",
			strings.Join(missing, ", "), s.ID, s.vip.Source)
	}
	// It may contain a BGP password.
	return remote.Write(ctx, e, []host.File{{Path: s.vip.Manifest, Content: text, Mode: 0o600, Secret: true}})
}

// Evidence explains why the pod is not ready, such as an image that cannot be pulled.
func (s RunKubeVIP) Evidence(ctx context.Context, e remote.Env, since time.Time) remote.Evidence {
	c, err := e.API(ctx)
	var pods []kubeapi.UnreadyPod
	if err == nil {
		pods, err = kubeapi.UnreadyPods(ctx, c.Raw, "/api/v1/pods", map[string]string{"fieldSelector": "metadata.name=kube-vip-" + string(s.ID)},
			since, 1)
	}
	if err != nil {
		return remote.Evidence{Lines: []string{"its pod could not be queried: " + err.Error()}}
	}
	return remote.Evidence{Lines: lists.Map(pods, kubeapi.UnreadyPod.String)}
}

// Diagnose says where to look for the cause.
func (s RunKubeVIP) Diagnose(context.Context, remote.Env) string {
	return fmt.Sprintf("kube-vip is not running on %[1]s, which must be able to pull its image. Check its manifest in %[2]s, and its pod: "+
		"kubectl get pods -A --field-selector spec.nodeName=%[1]s", s.ID, path.Dir(s.vip.Manifest))
}

// restart ends kube-vip, after it has lost the address to another node if there is one. An instance for Services only keeps running.
func (s RunKubeVIP) restart(ctx context.Context, e remote.Env) error {
	script := run.KubeVIPScript
	if run.SharesKubeVIP(e.Have, s.ID) {
		script = run.ReleaseKubeVIPScript
	}
	_, err := remote.ShDetached(ctx, e, "restart kube-vip", "kube-vip",
		e.Goal.Layout.Script(script+"own_pids() { vip_pids; }\n"+remote.RestartPodScript), "kube-vip")
	return err
}
