package step

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// byKubeadm are the add-ons that only kubeadm's phases can create, on a control plane node.
var byKubeadm = []string{addon.AddonKubeadm, addon.AddonKubeProxy}

// kubeadmReady is the precondition of phases that use the API: admin.conf points to a working endpoint, and its RBAC binding exists.
func (s Addon) kubeadmReady(c model.Cluster) error {
	_, is := c.Addons[addon.AddonKubeadm]
	if !is || !slices.Contains(append(slices.Clone(byKubeadm), addon.AddonCoreDNS), s.Name) {
		return nil
	}
	h := c.Hosts[s.ID]
	switch {
	case c.Addons[addon.AddonRBAC].Or(model.Installed{}).Digest == "":
		return errors.New("the RBAC rules for kubeadm are not applied yet")
	case precond.HasSharedLB(c) && !precond.WantsLocalLB(s.Want):
		if !c.Reaches(s.ID, model.Route{Kind: model.SharedAddress}) {
			return errors.New("kubeadm reaches the API through the load balancers, and none has a responding API server yet")
		}
	case s.OutsideReady(&h) != nil:
		return s.OutsideReady(&h)
	case precond.WantsLocalLB(s.Want) && !(h.HasLocalLB() && h.Backends.Or(model.HostSet{}).Any(c.Serving())):
		return errors.New("kubeadm reaches the API through its node-local load balancer, which has no responding API server yet")
	case model.Differs(h.AdminServer, s.Want.AdminServer):
		return errors.New("its admin.conf, which kubeadm uses, does not point to the endpoint yet")
	}
	return s.EndpointWorks(c)
}

// addonPhases runs kubeadm phases on the host, with the host's configuration, and returns the output of the last one.
func addonPhases(ctx context.Context, e remote.Env, phases ...[]string) ([]byte, error) {
	h, err := e.Desired(e.ID())
	if err != nil {
		return nil, err
	}
	own, err := remote.KubeadmConfig(ctx, e)
	if err != nil {
		return nil, err
	}
	of := h.Inputs
	of.Patches = nil // these are for static pods
	if slices.Contains(phases[0], addon.AddonCoreDNS) {
		if of, err = patchedCoreDNS(ctx, e, of); err != nil {
			return nil, err
		}
	}
	config, err := component.KubeadmConfig(of, own, "", nil)
	if err != nil {
		return nil, err
	}
	return remote.RunPhases(ctx, e, config, phases...)
}

// patchedCoreDNS writes CoreDNS's patches to a temporary directory of their own, because kubeadm applies every patch in a directory.
func patchedCoreDNS(ctx context.Context, e remote.Env, of component.Inputs) (component.Inputs, error) {
	files := e.Goal.Base
	files.Layout.Kubelet.Patches = path.Join(of.Layout.Own.Stage, spec.PatchCoreDNS)
	of.Patches, of.Layout.Kubelet.Patches = files.ForCoreDNS().Patches, files.Layout.Kubelet.Patches
	if _, err := remote.Sh(ctx, e, "remove old patches", `rm -rf "$1"`, of.Layout.Kubelet.Patches); err != nil {
		return of, err
	}
	_, err := e.Host.WriteFiles(ctx, files.CoreDNSPatches())
	return of, err
}

// restartProxies restarts existing kube-proxy pods so that they load their new configuration, which kubeadm does not do. If they are to
// use a different server, RestartProxy restarts them one by one instead.
func (s Addon) restartProxies(ctx context.Context, e remote.Env) error {
	if s.Name != addon.AddonKubeProxy || e.Have.Addons[s.Name].Or(model.Installed{}).Digest == "" ||
		len(restartProxies(e.Have, e.Goal.Want)) > 0 {
		return nil
	}
	_, err := remote.Sh(ctx, e, "restart the kube-proxy pods", `"$1" --kubeconfig "$2" -n kube-system rollout restart daemonset/kube-proxy`,
		e.Goal.Layout.Binary("kubectl"), e.Goal.Layout.PKI.ConfFile(pki.AdminConf))
	return err
}

// kubeadmPods brings kubeadm's manifests to the desired state, and restarts their pods.
func kubeadmPods(ctx context.Context, e remote.Env, r change.Request) error {
	return change.InOrder(ctx, e, r, change.InstallFiles, change.HoldKubelet, change.HastenKubelet, makePods, change.SetOverridesAside, change.RestartWithPods, change.Start)
}

// makePods edits an existing manifest if only its flags and image differ. Otherwise it is backed up, and kubeadm rewrites the whole file,
// which drops any manual additions.
func makePods(ctx context.Context, e remote.Env, r change.Request) error {
	h := e.Goal.Host(e.ID())
	for _, v := range r.Outdated(e) {
		if !h.Services[v].IsPod() {
			continue
		}
		enough, err := amend(ctx, e, h, v)
		if err == nil && !enough {
			err = change.GenerateManifest(ctx, e, r, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// amend prepares the user's additions to a pod, and edits its manifest if only its flags and image differ.
func amend(ctx context.Context, e remote.Env, h *goal.Host, v model.Component) (enough bool, err error) {
	have, svc := e.Have.At(e.ID()), h.Services[v]
	if have.Components[v].Disk.Is("") && !have.Move.Begun && len(svc.Files)+len(svc.Made.Sources) == 0 {
		return false, nil
	}
	if err := prepareAdditions(ctx, e, svc); err != nil {
		return false, err
	}
	if v != model.Etcd || have.Etcd.Data.Is(true) { // a member without data needs new initial cluster flags
		if enough, err = change.EditManifest(ctx, e, svc); enough || err != nil {
			return enough, err
		}
	}
	return false, keepManifest(ctx, e, v)
}

// keepManifest backs up an existing manifest before kubeadm overwrites it.
func keepManifest(ctx context.Context, e remote.Env, v model.Component) error {
	at := component.ManifestPath(e.Goal.Layout, v)
	kept, err := remote.Sh(ctx, e, "back up "+at, `[ -e "$1" ] || exit 0
d=$2/$(date -u +%Y%m%dT%H%M%SZ)${1%/*}; mkdir -p -m 700 "$2" && mkdir -p "$d" && cp -p "$1" "$d/" && echo "$d/${1##*/}"`,
		at, e.Goal.Layout.Own.Kept)
	if err == nil && kept != "" {
		e.Keep(at, kept)
	}
	return err
}

// prepareAdditions checks that the sources of the user's volumes exist. It also moves aside the component's patches that are no longer desired,
// because kubeadm applies every patch that it finds.
func prepareAdditions(ctx context.Context, e remote.Env, svc *service.Service) error {
	wanted := lists.Map(svc.Files, func(f service.File) string { return path.Base(f.Path) })
	out, err := remote.Sh(ctx, e, "move old patches aside", `cd "$1" 2>/dev/null || exit 0
for f in "$3"*; do
	[ -f "$f" ] || continue
	case " $4 " in *" $f "*) continue ;; esac
	mkdir -p -m 700 "$2"; k=$2/$(date -u +%Y%m%dT%H%M%SZ)$1; mkdir -p "$k" && mv "$f" "$k/" && echo "$1/$f	$k/$f"
done`, e.Goal.Layout.Kubelet.Patches, e.Goal.Layout.Own.Kept, svc.Name, strings.Join(wanted, " "))
	if err != nil {
		return err
	}
	for line := range strings.Lines(out) {
		if from, to, ok := strings.Cut(strings.TrimSpace(line), "\t"); ok {
			e.Keep(from, to)
		}
	}
	if len(svc.Made.Sources) == 0 {
		return nil
	}
	missing, err := remote.Sh(ctx, e, "check the volumes' sources", `for p; do [ -e "$p" ] || echo "$p"; done`, svc.Made.Sources...)
	if err == nil && missing != "" {
		err = fmt.Errorf("%s does not exist on %s, so its pod would never start; create it, or set pathType: "+
			"DirectoryOrCreate (spec.components.%s.extraVolumes); nothing was changed", strings.Join(strings.Fields(missing), ", "), e.ID(), svc.Name)
	}
	return err
}
