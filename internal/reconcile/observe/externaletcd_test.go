package observe

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// An unmanaged etcd is queried through a reachable control plane node, and never by logging in to its own host.
func TestThrough(t *testing.T) {
	file := &spec.Cluster{Spec: spec.Spec{Adopted: &spec.Adopted{}, Etcd: spec.Etcd{Topology: spec.TopologyExternal}, Hosts: []spec.Host{
		{Name: "cp1", Roles: []string{spec.RoleControlPlane}}, {Name: "cp2", Roles: []string{spec.RoleControlPlane}},
		{Name: "e1", Roles: []string{spec.RoleEtcd}}}}}
	silent := inspect.Facts{Err: host.ErrUnreachable}
	for _, c := range []struct {
		name     string
		cp2      inspect.Facts
		id, want model.HostID
	}{
		{"cp2 answers", inspect.Facts{}, "e1", "cp2"},
		{"none answers", silent, "e1", ""},
		{"a host of the cluster's own", silent, "cp1", "cp1"},
	} {
		got, err := Through(file, map[model.HostID]inspect.Facts{"cp1": silent, "cp2": c.cp2, "e1": {}}, c.id)
		if got != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%s: %q, %v", c.name, got, err)
		}
	}
}
