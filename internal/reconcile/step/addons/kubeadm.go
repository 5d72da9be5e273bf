package addons

import (
	"context"
	"errors"
	"path"
	"slices"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/component"
)

// ByKubeadm are the add-ons that only kubeadm's phases can create, on a control plane node.
var ByKubeadm = []string{addon.AddonKubeadm, addon.AddonKubeProxy}

// kubeadmReady is the precondition of phases that use the API: admin.conf points to a working endpoint, and its RBAC binding exists.
func (s Addon) kubeadmReady(c model.Cluster) error {
	_, is := c.Addons[addon.AddonKubeadm]
	if !is || !slices.Contains(append(slices.Clone(ByKubeadm), addon.AddonCoreDNS), s.Name) {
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

// restartProxies restarts existing kube-proxy pods so that they load their new configuration, which kubeadm does not do.
func (s Addon) restartProxies(ctx context.Context, e remote.Env) error {
	if !s.rollsOutProxy(e) {
		return nil
	}
	_, err := remote.Sh(ctx, e, "restart the kube-proxy pods", `"$1" --kubeconfig "$2" -n kube-system rollout restart daemonset/kube-proxy`,
		e.Goal.Layout.Binary("kubectl"), e.Goal.Layout.PKI.ConfFile(pki.AdminConf))
	return err
}
