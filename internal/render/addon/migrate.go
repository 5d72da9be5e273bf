package addon

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// Objects is the part of kubeapi.Client that MigrateKubeadm uses.
type Objects interface {
	Raw(ctx context.Context, path string, params map[string]string) ([]byte, error)
	Apply(ctx context.Context, objects []runtime.Object) error
	MergePatch(ctx context.Context, path string, patch map[string]any) error
}

const (
	systemConfigMaps = "/api/v1/namespaces/kube-system/configmaps/"
	dnsDeployment    = "/apis/apps/v1/namespaces/kube-system/deployments/coredns"
	dnsRole          = "/apis/rbac.authorization.k8s.io/v1/clusterroles/system:coredns"
)

// MigrateKubeadm changes the API objects of an old cluster as kubeadm upgrade does on the way to a version. The previous version
// works with the result too. An object that the cluster lacks is skipped.
func MigrateKubeadm(ctx context.Context, c Objects, to string) error {
	if release.Recent.In(to) {
		return nil
	}
	for _, migrate := range []func(context.Context, Objects, string) error{copyKubeletConfig, dropClusterStatus, bindAdmins,
		allowEndpointSlices, tolerateControlPlane} {
		if err := migrate(ctx, c, to); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func readObject[T any](ctx context.Context, c Objects, path string) (object T, err error) {
	text, err := c.Raw(ctx, path, nil)
	if err == nil {
		err = json.Unmarshal(text, &object)
	}
	return object, err
}

// copyKubeletConfig copies the previous version's ConfigMap to its new name. It does so last, because that marks the work as done.
func copyKubeletConfig(ctx context.Context, c Objects, to string) error {
	name, previous := kubeapi.KubeletConfigMap(to), kubeapi.KubeletConfigMap("1."+strconv.Itoa(release.Minor(to)-1))
	if _, err := c.Raw(ctx, systemConfigMaps+name, nil); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	config, err := readObject[corev1.ConfigMap](ctx, c, systemConfigMaps+previous)
	if err != nil {
		return err
	}
	config.ObjectMeta = metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name, Annotations: config.Annotations}
	role := &rbacv1.Role{
		TypeMeta:   metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: "Role"},
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "kubeadm:" + name},
		Rules: []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"configmaps"}, ResourceNames: []string{name},
			Verbs: []string{"get"}}},
	}
	binding := bindIn(role.Namespace, role.Name, role.Name, group("system:nodes"), group("system:bootstrappers:kubeadm:default-node-token"))
	return c.Apply(ctx, []runtime.Object{role, binding, &config})
}

// dropClusterStatus removes the list of API servers, which v1beta3 does not have.
func dropClusterStatus(ctx context.Context, c Objects, to string) error {
	if !release.StoredV1beta3.In(to) {
		return nil
	}
	return c.MergePatch(ctx, systemConfigMaps+"kubeadm-config", map[string]any{"data": map[string]any{"ClusterStatus": nil}})
}

// bindAdmins binds the group that admin.conf has on nodes that join from now on.
func bindAdmins(ctx context.Context, c Objects, to string) error {
	if !release.ClusterAdminsGroup.In(to) {
		return nil
	}
	return c.Apply(ctx, []runtime.Object{kubeadmAdmins()})
}

// allowEndpointSlices lets CoreDNS watch EndpointSlices, without which its versions after 1.8.0 never become ready.
func allowEndpointSlices(ctx context.Context, c Objects, _ string) error {
	role, err := readObject[rbacv1.ClusterRole](ctx, c, dnsRole)
	allows := func(r rbacv1.PolicyRule) bool { return slices.Contains(r.Resources, "endpointslices") }
	if err != nil || slices.ContainsFunc(role.Rules, allows) {
		return err
	}
	rule := rbacv1.PolicyRule{APIGroups: []string{discoveryv1.GroupName}, Resources: []string{"endpointslices"},
		Verbs: []string{"list", "watch"}}
	return c.MergePatch(ctx, dnsRole, map[string]any{"metadata": map[string]any{"resourceVersion": role.ResourceVersion},
		"rules": append(role.Rules, rule)})
}

// tolerateControlPlane lets a CoreDNS that tolerates the master taint tolerate its successor too.
func tolerateControlPlane(ctx context.Context, c Objects, _ string) error {
	d, err := readObject[appsv1.Deployment](ctx, c, dnsDeployment)
	all := d.Spec.Template.Spec.Tolerations
	added, found := lists.Find(all, func(t corev1.Toleration) bool { return t.Key == kubeapi.MasterLabel })
	added.Key = kubeapi.ControlPlaneLabel
	if err != nil || !found || slices.ContainsFunc(all, func(t corev1.Toleration) bool { return t.Key == added.Key }) {
		return err
	}
	pod := map[string]any{"spec": map[string]any{"tolerations": append(all, added)}}
	return c.MergePatch(ctx, dnsDeployment, map[string]any{"metadata": map[string]any{"resourceVersion": d.ResourceVersion},
		"spec": map[string]any{"template": pod}})
}
