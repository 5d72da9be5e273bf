package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	discovery "k8s.io/api/apidiscovery/v2"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/util/lists"
)

type resource = schema.GroupResource

// The resources that get special treatment.
var (
	namespaces   = resource{Resource: "namespaces"}
	pods         = resource{Resource: "pods"}
	services     = resource{Resource: "services"}
	endpoints    = resource{Resource: "endpoints"}
	secrets      = resource{Resource: "secrets"}
	configMaps   = resource{Resource: "configmaps"}
	accounts     = resource{Resource: "serviceaccounts"}
	claims       = resource{Resource: "persistentvolumeclaims"}
	volumes      = resource{Resource: "persistentvolumes"}
	events       = resource{Resource: "events"}
	statefulSets = resource{Group: "apps", Resource: "statefulsets"}
	jobs         = resource{Group: "batch", Resource: "jobs"}
	leases       = resource{Group: "coordination.k8s.io", Resource: "leases"}
	crds         = resource{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"}
)

// Ref names an object.
type Ref struct {
	resource
	Namespace, Name string
}

func (r Ref) collection(version string) string {
	root := path.Join("/apis", r.Group, version)
	if r.Group == "" {
		root = "/api/" + version
	}
	if r.Namespace != "" {
		root += "/namespaces/" + r.Namespace
	}
	return root + "/" + r.Resource
}

func (r Ref) path(version string) string { return r.collection(version) + "/" + r.Name }

// isContainer reports whether deleting the object deletes others that it does not own.
func (r Ref) isContainer() bool { return r.resource == namespaces || r.resource == crds }

// contains reports whether other is in this namespace, or is defined by this CustomResourceDefinition.
func (r Ref) contains(other Ref) bool {
	return r.resource == namespaces && other.Namespace == r.Name || r.resource == crds && other.resource.String() == r.Name
}

// kind is a resource that the cluster serves, in its preferred version.
type kind struct {
	resource
	version, kind string
	names         []string // that kubectl accepts
	namespaced    bool
	hasStatus     bool // as a subresource
}

// Kinds are the resources of a cluster, and where etcd stores them.
type Kinds struct {
	all     []kind
	builtIn map[string]resource // by the name under which they are stored
	prefix  string
}

// storedAs lists the resources whose keys in etcd do not start with their name.
var storedAs = map[string]string{"nodes": "minions", "replicationcontrollers": "controllers", "ingresses": "ingress",
	"services": "services/specs", "endpoints": "services/endpoints", "podsecuritypolicies": "podsecuritypolicy"}

// Discover queries an API server for its resources. prefix is its --etcd-prefix, if it has one.
func Discover(ctx context.Context, api *kubeapi.Client, prefix string) (*Kinds, error) {
	k := &Kinds{builtIn: map[string]resource{}, prefix: strings.TrimSuffix(path.Join("/", cmp.Or(prefix, "registry")), "/") + "/"}
	groups, err := api.Groups(ctx)
	if err != nil {
		return nil, err
	}
	for _, group := range groups {
		for _, version := range group.Versions {
			for _, r := range version.Resources {
				k.add(group.Name, version.Version, r)
			}
		}
	}
	return k, nil
}

func (k *Kinds) add(group, version string, r discovery.APIResourceDiscovery) {
	is := resource{Group: group, Resource: r.Resource}
	if _, known := k.of(is); known || r.ResponseKind == nil || !slices.Contains(r.Verbs, "get") {
		return
	}
	k.all = append(k.all, kind{is, version, r.ResponseKind.Kind,
		append([]string{r.Resource, r.SingularResource, strings.ToLower(r.ResponseKind.Kind)}, r.ShortNames...),
		r.Scope == discovery.ScopeNamespace,
		slices.ContainsFunc(r.Subresources, func(s discovery.APISubresourceDiscovery) bool { return s.Subresource == "status" })})
	stored := cmp.Or(storedAs[r.Resource], r.Resource)
	if _, taken := k.builtIn[stored]; !taken && (!strings.Contains(group, ".") || strings.HasSuffix(group, ".k8s.io")) {
		k.builtIn[stored] = is
	}
}

func (k *Kinds) of(r resource) (kind, bool) {
	return lists.Find(k.all, func(one kind) bool { return one.resource == r })
}

// parse returns the object that an etcd key holds: PREFIX/[GROUP/]RESOURCE/[NAMESPACE/]NAME. Custom resources need not be served.
func (k *Kinds) parse(key string) (r Ref, ok bool) {
	key, ok = strings.CutPrefix(key, k.prefix)
	parts := strings.Split(key, "/")
	switch {
	case !ok || len(parts) < 2:
		return r, false
	case strings.Contains(parts[0], "."):
		r.resource, parts = resource{Group: parts[0], Resource: parts[1]}, parts[2:]
	case parts[0] == "services":
		r.resource, parts = k.builtIn["services/"+parts[1]], parts[2:]
	default:
		r.resource, parts = k.builtIn[parts[0]], parts[1:]
	}
	if len(parts) == 2 {
		r.Namespace, parts = parts[0], parts[1:]
	}
	if len(parts) != 1 || r.Resource == "" {
		return r, false
	}
	r.Name = parts[0]
	return r, true
}

// isCustom reports whether a key holds a custom resource. Only two other resources have their group in their keys.
func (k *Kinds) isCustom(key string) bool {
	group, _, _ := strings.Cut(strings.TrimPrefix(key, k.prefix), "/")
	return strings.Contains(group, ".") && group != crds.Group && group != "apiregistration.k8s.io"
}

// Name formats an object as on kubectl's command line.
func (k *Kinds) Name(r Ref) string {
	name := r.resource.String()
	if is, known := k.of(r.resource); known {
		name = strings.ToLower(is.kind)
	}
	if r.Namespace == "" {
		return name + "/" + r.Name
	}
	return name + "/" + r.Name + " -n " + r.Namespace
}

// SplitArgs accepts KIND/NAME and KIND NAME.
func SplitArgs(args []string) (kind, name string, err error) {
	kind, name, _ = strings.Cut(strings.Join(args, "/"), "/")
	if kind == "" || name == "" || len(content.IsPathSegmentName(name)) > 0 {
		return "", "", errors.New("expected one object, as KIND/NAME or KIND NAME: for example, namespace shop")
	}
	return kind, name, nil
}

// Resolve finds a kind as kubectl does: by its plural, singular or short name, optionally with a version and group. A custom
// resource whose definition was deleted can be named as PLURAL.GROUP.
func (k *Kinds) Resolve(typed, name, namespace string) (Ref, error) {
	short, group, qualified := strings.Cut(strings.ToLower(typed), ".")
	named := lists.Where(k.all, func(one kind) bool { return slices.Contains(one.names, short) })
	is, found := lists.Find(named, func(one kind) bool { return !qualified || group == one.Group || group == one.version+"."+one.Group })
	if !found && !strings.Contains(group, ".") { // the start of a group, as in ingress.networking
		is, found = lists.Find(named, func(one kind) bool { return strings.HasPrefix(one.Group, group) })
	}
	switch {
	case !found && strings.Contains(group, "."):
		return Ref{resource{Group: group, Resource: short}, namespace, name}, nil
	case !found:
		return Ref{}, fmt.Errorf("the cluster has no resource type %q; if its CustomResourceDefinition was deleted, name it as PLURAL.GROUP",
			typed)
	case is.namespaced:
		return Ref{is.resource, cmp.Or(namespace, "default"), name}, nil
	}
	return Ref{is.resource, "", name}, nil
}
