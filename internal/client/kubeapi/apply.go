package kubeapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/util/limits"
)

const (
	fieldManager = "quorate"

	// One ConfigMap holds the digests of all addons, and another the applied file.
	addonsPath  = "/api/v1/namespaces/kube-system/configmaps/quorate-addons"
	clusterPath = "/api/v1/namespaces/kube-system/configmaps/quorate-cluster"
	clusterKey  = "cluster.yaml"
)

// AddonDigests returns the addons' digests as last applied, by name. They do not reflect later manual changes.
func (c *Client) AddonDigests(ctx context.Context) (map[string]string, error) {
	m, err := c.configMap(ctx, addonsPath)
	if errors.Is(err, fs.ErrNotExist) {
		return map[string]string{}, nil
	}
	return m, err
}

func (c *Client) configMap(ctx context.Context, path string) (map[string]string, error) {
	var m corev1.ConfigMap
	if err := c.get(ctx, path, &m); err != nil {
		return nil, err
	}
	return m.Data, nil
}

// configMapBody builds the apply body for a ConfigMap in kube-system, from its path.
func configMapBody(at string, data map[string]string) ([]byte, error) {
	return ApplyBody(&corev1.ConfigMap{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: path.Base(at)},
		Data:       data,
	})
}

func (c *Client) putConfigMap(ctx context.Context, path string, data map[string]string) error {
	body, err := configMapBody(path, data)
	if err != nil {
		return err
	}
	return c.patch(ctx, path, types.ApplyPatchType, body)
}

// Apply applies objects in order, with server-side apply.
func (c *Client) Apply(ctx context.Context, objects []runtime.Object) error {
	for _, o := range objects {
		path, err := c.path(ctx, o)
		if err != nil {
			return err
		}
		body, err := ApplyBody(o)
		if err != nil {
			return err
		}
		if err := c.reserveClusterIP(ctx, path, o); err != nil {
			return err
		}
		if err := c.patch(ctx, path, types.ApplyPatchType, body); err != nil {
			return err
		}
	}
	return nil
}

// reserveClusterIP creates a missing Service that has a fixed cluster IP. If an apply request that creates it is cancelled, the API
// server keeps the address allocated for minutes, whereas it releases it after a cancelled create request. Only the required fields
// are set, because a later apply could not remove them.
func (c *Client) reserveClusterIP(ctx context.Context, at string, o runtime.Object) error {
	service, isService := o.(*corev1.Service)
	if !isService || net.ParseIP(service.Spec.ClusterIP) == nil {
		return nil
	}
	if _, err := c.Object(ctx, at); !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	return c.Create(ctx, path.Dir(at), &corev1.Service{
		TypeMeta:   service.TypeMeta,
		ObjectMeta: metav1.ObjectMeta{Name: service.Name},
		Spec:       corev1.ServiceSpec{ClusterIP: service.Spec.ClusterIP, Ports: service.Spec.Ports[:1]},
	})
}

// Replace overwrites an existing object. Unlike Apply, it also removes the fields that another client has set.
func (c *Client) Replace(ctx context.Context, o runtime.Object) error {
	path, err := c.path(ctx, o)
	if err != nil {
		return err
	}
	body, err := ApplyBody(o)
	if err != nil {
		return err
	}
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	put := c.Rest.Put().AbsPath(path).Param("fieldManager", fieldManager).SetHeader("Content-Type", runtime.ContentTypeJSON).Body(body)
	return c.failed("write "+path, put.Do(ctx).Error())
}

// Delete deletes objects in reverse order, and ignores those that do not exist.
func (c *Client) Delete(ctx context.Context, objects []runtime.Object) error {
	for _, o := range slices.Backward(objects) {
		path, err := c.path(ctx, o)
		if err != nil {
			return err
		}
		if err := c.remove(ctx, path); err != nil {
			return err
		}
	}
	return nil
}

// ApplyBody encodes an object without its empty status, which quorate does not own.
func ApplyBody(o runtime.Object) ([]byte, error) {
	m, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err != nil {
		return nil, fmt.Errorf("write %T: %w", o, err)
	}
	delete(m, "status")
	return json.Marshal(m)
}

// resources maps the kinds of one group version to their resource name and scope.
type resources map[string]metav1.APIResource

// path returns an object's URL path. It uses discovery, once per group version, so that it also knows the kinds in a user's
// manifest.
func (c *Client) path(ctx context.Context, o runtime.Object) (string, error) {
	m, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err != nil {
		return "", fmt.Errorf("write %T: %w", o, err)
	}
	u := unstructured.Unstructured{Object: m}
	root := "/apis/" + u.GetAPIVersion()
	if u.GetAPIVersion() == "v1" {
		root = "/api/v1"
	}
	cached, _ := c.resources.Load(root)
	kinds, ok := cached.(resources)
	if !ok {
		var list metav1.APIResourceList
		if err := c.get(ctx, root, &list); err != nil {
			return "", err
		}
		kinds = resources{}
		for _, r := range list.APIResources {
			if _, sub := kinds[r.Kind]; !sub { // subresources come later, and may have the same kind
				kinds[r.Kind] = r
			}
		}
		c.resources.Store(root, kinds)
	}
	r, ok := kinds[u.GetKind()]
	if !ok {
		c.resources.Delete(root) // a CustomResourceDefinition may add it
		return "", c.failed("find kind "+u.GetKind(), fmt.Errorf("%s has no such kind (yet); apply again", root))
	}
	if !r.Namespaced {
		return root + "/" + r.Name + "/" + u.GetName(), nil
	}
	namespace := cmp.Or(u.GetNamespace(), metav1.NamespaceDefault)
	return root + "/namespaces/" + namespace + "/" + r.Name + "/" + u.GetName(), nil
}
