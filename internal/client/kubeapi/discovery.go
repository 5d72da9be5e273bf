package kubeapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"strings"

	discovery "k8s.io/api/apidiscovery/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/util/limits"
)

// Groups returns the API groups with their resources. Groups and versions are in the order of priority.
func (c *Client) Groups(ctx context.Context) (all []discovery.APIGroupDiscovery, err error) {
	for _, root := range []string{"/api", "/apis"} {
		var list discovery.APIGroupDiscoveryList
		text, err := c.Rest.Get().AbsPath(root).Timeout(limits.Stretch(limits.APIRequest)).
			SetHeader("Accept", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json").Do(ctx).Raw()
		if err = cmp.Or(err, json.Unmarshal(text, &list)); err != nil {
			return nil, c.failed("list the API's resources", err)
		}
		if list.Kind != "APIGroupDiscoveryList" {
			return c.groupsOneByOne(ctx)
		}
		all = append(all, list.Items...)
	}
	return all, nil
}

// groupsOneByOne is Groups for a server without aggregated discovery.
func (c *Client) groupsOneByOne(ctx context.Context) (all []discovery.APIGroupDiscovery, err error) {
	var named metav1.APIGroupList
	if err := c.Read(ctx, "/apis", nil, &named); err != nil {
		return nil, err
	}
	core := metav1.APIGroup{Versions: []metav1.GroupVersionForDiscovery{{Version: "v1"}}}
	for _, g := range append([]metav1.APIGroup{core}, named.Groups...) {
		if g.Name == "extensions" { // it only repeats the objects of other groups
			continue
		}
		group, root := discovery.APIGroupDiscovery{ObjectMeta: metav1.ObjectMeta{Name: g.Name}}, "/apis"
		if g.Name == "" {
			root = "/api"
		}
		for _, v := range g.Versions {
			var list metav1.APIResourceList
			err := c.Read(ctx, path.Join(root, g.Name, v.Version), nil, &list)
			if err != nil && !errors.Is(err, fs.ErrNotExist) && !apierrors.IsServiceUnavailable(err) { // an aggregated API server may be down
				return nil, err
			}
			group.Versions = append(group.Versions, discovery.APIVersionDiscovery{Version: v.Version, Resources: resourcesIn(list)})
		}
		all = append(all, group)
	}
	return all, nil
}

func resourcesIn(list metav1.APIResourceList) (all []discovery.APIResourceDiscovery) {
	for _, r := range list.APIResources {
		if strings.Contains(r.Name, "/") {
			continue
		}
		one := discovery.APIResourceDiscovery{Resource: r.Name, SingularResource: r.SingularName, ShortNames: r.ShortNames, Verbs: r.Verbs,
			ResponseKind: &metav1.GroupVersionKind{Kind: r.Kind}, Scope: discovery.ScopeCluster}
		if r.Namespaced {
			one.Scope = discovery.ScopeNamespace
		}
		for _, other := range list.APIResources {
			if sub, is := strings.CutPrefix(other.Name, r.Name+"/"); is {
				one.Subresources = append(one.Subresources, discovery.APISubresourceDiscovery{Subresource: sub})
			}
		}
		all = append(all, one)
	}
	return all
}
