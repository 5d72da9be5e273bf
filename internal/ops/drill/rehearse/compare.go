package rehearse

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
)

// volatile are kinds that change constantly, or that an API server writes for itself.
var volatile = []string{"events", "leases", "componentstatuses", "apiservices", "ipaddresses"}

// betaRoots serve the CronJobs and Ingresses of old clusters, and repeat kinds that other groups or versions have.
var betaRoots = []string{"/apis/batch/v1beta1", "/apis/extensions/v1beta1"}

// kinds returns the paths that list all stored objects. Objects of aggregated API servers are not in etcd.
func kinds(ctx context.Context, api *kubeapi.Client) (paths []string, err error) {
	var groups metav1.APIGroupList
	if err := api.Read(ctx, "/apis", nil, &groups); err != nil {
		return nil, err
	}
	roots := []string{"/api/v1"}
	for _, g := range groups.Groups {
		var by struct{ Spec struct{ Service *struct{} } }
		_ = api.Read(ctx, "/apis/apiregistration.k8s.io/v1/apiservices/"+g.PreferredVersion.Version+"."+g.Name, nil, &by) // best effort
		if by.Spec.Service == nil {
			roots = append(roots, "/apis/"+g.PreferredVersion.GroupVersion)
		}
	}
	roots = slices.DeleteFunc(roots, func(root string) bool { return slices.Contains(betaRoots, root) })
	for _, root := range append(roots, betaRoots...) {
		var list metav1.APIResourceList
		if err := api.Read(ctx, root, nil, &list); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, r := range list.APIResources {
			repeated := slices.Contains(betaRoots, root) && slices.ContainsFunc(paths, func(p string) bool { return path.Base(p) == r.Name })
			if slices.Contains(r.Verbs, "list") && !slices.Contains(volatile, r.Name) && !repeated {
				paths = append(paths, root+"/"+r.Name)
			}
		}
	}
	return paths, nil
}

// objects returns the resource version of each object of a kind, by name. It does not fetch their contents.
func objects(ctx context.Context, api *kubeapi.Client, kind string) (map[string]string, error) {
	all := map[string]string{}
	for next := ""; ; {
		var page metav1.PartialObjectMetadataList
		answer := api.Rest.Get().AbsPath(kind).Param("limit", "500").Param("continue", next).Timeout(time.Minute).
			SetHeader("Accept", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json").Do(ctx)
		text, _ := answer.Raw()
		if err := answer.Error(); apierrors.IsNotFound(err) {
			return all, nil
		} else if err = cmp.Or(err, json.Unmarshal(text, &page)); err != nil {
			return nil, err
		}
		for _, o := range page.Items {
			all[path.Base(kind)+" "+path.Join(o.Namespace, o.Name)] = o.ResourceVersion
		}
		if next = page.Continue; next == "" {
			return all, nil
		}
	}
}

// compare reads all restored objects, and compares them with the live cluster.
func (r *Result) compare(ctx context.Context, restored, living *kubeapi.Client) error {
	all, err := kinds(ctx, restored)
	if r.Compared = living != nil; err == nil && r.Compared {
		var more []string
		more, err = kinds(ctx, living)
		all = slices.Compact(slices.Sorted(slices.Values(append(all, more...))))
	}
	if err != nil {
		return err
	}
	for _, kind := range all {
		then, err := objects(ctx, restored, kind)
		if err != nil && !strings.Contains(err.Error(), "conversion webhook") { // the webhook runs only in the cluster
			r.Problems = append(r.Problems, fmt.Sprintf("%s in the snapshot cannot be read: %v", path.Base(kind), err))
			continue
		}
		if r.Objects += len(then); kind == "/api/v1/secrets" {
			r.Secrets = len(then)
		}
		now := then
		if err == nil && r.Compared {
			now, err = objects(ctx, living, kind)
		}
		if err != nil {
			r.Notes = append(r.Notes, fmt.Sprintf("%s were not compared: %v", path.Base(kind), err))
			continue
		}
		r.differ(then, now)
	}
	return ctx.Err()
}

// ownMap is the ConfigMap that every API server writes, including the temporary one.
const ownMap = "configmaps kube-system/extension-apiserver-authentication"

func (r *Result) differ(then, now map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if was, there := then[name]; !there {
			r.Lost = append(r.Lost, name)
		} else if was != now[name] && name != ownMap && name != "services default/kubernetes" {
			r.Changed = append(r.Changed, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(then)) {
		if _, there := now[name]; !there {
			r.Returned = append(r.Returned, name)
		}
	}
}
