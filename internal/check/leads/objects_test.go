package leads

import (
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/lists"
)

func object(kind, name string, writes ...objectWrite) Object {
	o := Object{Kind: kind}
	o.Metadata.Name = name
	o.Metadata.CreationTimestamp = installed
	o.Metadata.ManagedFields = writes
	return o
}

func TestLeadsInTheAPI(t *testing.T) {
	edit := func(manager string, age time.Duration) objectWrite {
		return objectWrite{Manager: manager, Time: now.Add(-age)}
	}
	created := func(kind string) Object {
		o := object(kind, "new", edit("helm", time.Minute))
		o.Metadata.CreationTimestamp = now.Add(-time.Minute)
		return o
	}
	binding := object("ClusterRoleBinding", "proxy")
	binding.RoleRef.Kind = "ClusterRole"
	binding.RoleRef.Name = "system:node-proxier"
	empty := binding
	binding.Subjects = make([]struct{}, 1)

	for name, c := range map[string]struct {
		objects []Object
		want    []string
	}{
		"the edit that a finding names comes first": {
			[]Object{object("ConfigMap", "other", edit("helm", time.Minute)), object("ConfigMap", "coredns", edit("kubectl-edit", time.Hour))},
			[]string{"lead: the ConfigMap coredns was written by kubectl-edit 60 minutes ago",
				"lead: the ConfigMap other was written by helm 60 s ago"}},
		"a controller's write": {[]Object{object("Deployment", "coredns", edit("kube-controller-manager", time.Minute))}, nil},
		"an old edit":          {[]Object{object("ConfigMap", "coredns", edit("helm", 2*recentWindow))}, nil},
		"an installation":      {[]Object{created("ConfigMap")}, nil},
		"a new restriction":    {[]Object{created("NetworkPolicy")}, []string{"lead: the NetworkPolicy new was written by helm 60 s ago"}},
		"roles were not read":  {[]Object{binding}, nil},
		"a binding without subjects": {[]Object{empty},
			[]string{"lead: the ClusterRoleBinding proxy has no subjects, so it grants its role to nobody"}},
		"a deleted role": {[]Object{binding, binding, object("ClusterRole", "view")},
			[]string{"lead: the ClusterRole system:node-proxier does not exist, but the ClusterRoleBinding proxy refers to it"}},
	} {
		t.Run(name, func(t *testing.T) {
			found := Find([]Host{node("a", "192.0.2.1")}, Objects{All: c.objects, At: now, Complaints: []string{"coredns-1 is not ready"}})
			if got := lists.Map(found, Lead.String); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestEditFromBeforeTheRecordRanksBelowADifferenceFromIt(t *testing.T) {
	h := recorded(node("w1", "10.0.0.1"))
	h.Suspect = true
	h.Files[config] = file("maxPods: 0", installed)
	upgraded := object("DaemonSet", "kube-proxy", objectWrite{Manager: "kubeadm", Time: h.LastWorking.At.Add(-time.Minute)})

	found := Find([]Host{h}, Objects{All: []Object{upgraded}, At: now, Complaints: []string{"kube-proxy is not running"}})
	if len(found) == 0 || found[0].Subject != config {
		t.Errorf("got %v", found)
	}
}
