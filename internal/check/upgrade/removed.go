package upgrade

import (
	"cmp"
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// policies finds PodSecurityPolicies. They do not block, because only their admission plugin gives them an effect, and that does.
func (l *checker) policies(ctx context.Context, on model.HostID) error {
	if !l.crosses(release.NoPodSecurityPolicy) {
		return nil
	}
	all, err := listIfServed[metav1.PartialObjectMetadata](ctx, l, on, "/apis/policy/v1beta1/podsecuritypolicies")
	if len(all) > 0 {
		l.before(release.NoPodSecurityPolicy).note(finding.Warning, "objects",
			"once their admission plugin is off, remove them from your manifests and Helm releases",
			"%s removes PodSecurityPolicy, and these exist: %s", release.NoPodSecurityPolicy,
			some(lists.Map(all, func(p metav1.PartialObjectMetadata) string { return p.Name })))
	}
	return err
}

// ingresses warns about the clients of Ingresses. The metrics cannot reveal them, because the controller manager watches the old API too.
// Managed fields name only writers, and outlast them, so they do not block.
func (l *checker) ingresses(ctx context.Context, on model.HostID) error {
	if !l.crosses(release.NoBetaIngress) {
		return nil
	}
	all, err := listIfServed[metav1.PartialObjectMetadata](ctx, l, on, "/apis/networking.k8s.io/v1/ingresses")
	if len(all) == 0 {
		return err
	}
	var writers []string
	for _, ingress := range all {
		for _, entry := range ingress.ManagedFields {
			if strings.HasSuffix(entry.APIVersion, "/v1beta1") {
				writers = lists.Add(writers, entry.Manager)
			}
		}
	}
	evidence := "this cluster has Ingresses"
	if len(writers) > 0 {
		evidence = "these clients have used it: " + some(writers)
	}
	l.before(release.NoBetaIngress).note(finding.Warning, "apis", "check that your ingress controller and manifests use networking.k8s.io/v1",
		"%s removes the v1beta1 Ingress API, which old ingress controllers need; %s", release.NoBetaIngress, evidence)
	return nil
}

// inTreeVolumes finds volumes in use that no plugin would serve after the upgrade.
func (l *checker) inTreeVolumes(ctx context.Context, on model.HostID) error {
	if !slices.ContainsFunc(release.InTreeVolumes, func(v release.InTreeVolume) bool { return l.crosses(v.Since) }) {
		return nil
	}
	volumes, errVolumes := list[struct {
		Metadata metav1.ObjectMeta
		Spec     map[string]any
		Status   corev1.PersistentVolumeStatus
	}](ctx, l, on, "/api/v1/persistentvolumes")
	pods, errPods := list[struct {
		Metadata metav1.ObjectMeta
		Spec     struct{ Volumes []map[string]any }
		Status   struct{ Phase corev1.PodPhase }
	}](ctx, l, on, "/api/v1/pods")
	drivers, errDrivers := listIfServed[metav1.PartialObjectMetadata](ctx, l, on, "/apis/storage.k8s.io/v1/csidrivers")
	for _, kind := range release.InTreeVolumes {
		var users []string
		uses := func(source map[string]any) bool { return source[kind.Field] != nil }
		for _, v := range volumes {
			if v.Status.Phase == corev1.VolumeBound && uses(v.Spec) {
				users = append(users, "PersistentVolume "+v.Metadata.Name)
			}
		}
		for _, p := range pods {
			if p.Status.Phase == corev1.PodRunning && slices.ContainsFunc(p.Spec.Volumes, uses) {
				users = append(users, "Pod "+p.Metadata.Namespace+"/"+p.Metadata.Name)
			}
		}
		switch {
		case len(users) == 0 || !l.crosses(kind.Since):
		case kind.Driver == "":
			l.before(kind.Since).note(finding.Error, "volumes", "move their data to volumes of a CSI driver",
				"%s cannot mount %s volumes: %s", kind.Since, kind.Field, some(users))
		case errDrivers == nil && !slices.ContainsFunc(drivers, func(d metav1.PartialObjectMetadata) bool { return d.Name == kind.Driver }):
			l.before(kind.Since).note(finding.Error, "volumes", "install the CSI driver "+kind.Driver,
				"%s needs a CSI driver for %s volumes: %s", kind.Since, kind.Field, some(users))
		}
	}
	return cmp.Or(errVolumes, errPods, errDrivers)
}

// proxyMode reports a deprecated mode of kube-proxy.
func (l *checker) proxyMode(mode any) {
	if mode == "ipvs" && l.explains && l.crosses(release.IPVSDeprecated) {
		how := "set spec.network.proxyMode: nftables and run `quorate apply`"
		if l.ob.Goal.Layout.Origins.Cloned(model.Kubelet) {
			how = "set the mode nftables in kube-proxy's configuration, and restart it on one node at a time"
		}
		l.before(release.IPVSDeprecated).note(finding.Note, "proxy", "from "+release.NFTablesMode.String()+" on, with Linux 5.13 or later, "+how,
			"kube-proxy uses IPVS mode, which still works, but is deprecated since %s", release.IPVSDeprecated)
	}
}
