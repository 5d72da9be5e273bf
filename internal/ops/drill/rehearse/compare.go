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
var volatile = []string{"/events", "/componentstatuses", "events.k8s.io/events", "coordination.k8s.io/leases",
	"apiregistration.k8s.io/apiservices", "networking.k8s.io/ipaddresses"}

// kinds returns the path that lists each stored kind, by GROUP/RESOURCE. A group's preferred version may lack some of its kinds. Objects
// of aggregated API servers are not in etcd, and the extensions group only repeats the kinds of others.
func kinds(ctx context.Context, api *kubeapi.Client) (map[string]string, error) {
	var groups metav1.APIGroupList
	if err := api.Read(ctx, "/apis", nil, &groups); err != nil {
		return nil, err
	}
	type root struct{ group, path string }
	roots := []root{{"", "/api/v1"}}
	for _, g := range groups.Groups {
		for _, v := range g.Versions { // in order of preference
			var by struct{ Spec struct{ Service *struct{} } }
			_ = api.Read(ctx, "/apis/apiregistration.k8s.io/v1/apiservices/"+v.Version+"."+g.Name, nil, &by) // best effort
			if by.Spec.Service == nil && g.Name != "extensions" {
				roots = append(roots, root{g.Name, "/apis/" + v.GroupVersion})
			}
		}
	}
	paths := map[string]string{}
	for _, at := range roots {
		var list metav1.APIResourceList
		if err := api.Read(ctx, at.path, nil, &list); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, r := range list.APIResources {
			if kind := at.group + "/" + r.Name; slices.Contains(r.Verbs, "list") && !slices.Contains(volatile, kind) && paths[kind] == "" {
				paths[kind] = at.path + "/" + r.Name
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
	saved, err := kinds(ctx, restored)
	if err != nil {
		return err
	}
	var live map[string]string
	if living != nil {
		if live, err = kinds(ctx, living); err != nil {
			r.Notes = append(r.Notes, "cannot tell what would be lost: "+err.Error())
		}
		r.Compared = err == nil
	}
	for kind, at := range live {
		saved[kind] = cmp.Or(saved[kind], at)
	}
	for _, kind := range slices.Sorted(maps.Keys(saved)) {
		then, err := objects(ctx, restored, saved[kind])
		if err != nil && !strings.Contains(err.Error(), "conversion webhook") { // the webhook runs only in the cluster
			r.Problems = append(r.Problems, fmt.Sprintf("%s in the snapshot cannot be read: %v", path.Base(kind), err))
			continue
		}
		if r.Objects += len(then); kind == "/secrets" {
			r.Secrets = len(then)
		}
		now := then
		if err == nil && r.Compared {
			now, err = objects(ctx, living, cmp.Or(live[kind], saved[kind]))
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
