package acceptance

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// Name is the name of the test's cluster, whatever the file says. Reset refuses the hosts of a cluster with another name.
const Name = "acceptance"

// Cluster returns the cluster to test for a file. It drops the settings that reach beyond the hosts, such as a virtual IP or a bucket.
func Cluster(file spec.Cluster) (*spec.Cluster, error) {
	s := &file.Spec
	if s.Adopted != nil {
		return nil, errors.New("this is the file of an adopted cluster; give the hosts' addresses, or a file from quorate init")
	}
	if len(file.ControlPlanes()) != 3 || len(s.Hosts) > 4 || len(file.Nodes()) != len(s.Hosts) {
		return nil, errors.New("the test needs three control plane nodes, and at most one worker")
	}
	file.Metadata.Name, s.ControlPlaneEndpoint, s.FormerEndpoints = Name, "api."+Name+".internal:8443", nil
	s.LoadBalancer, s.Drills, s.Upgrade.Emulate = spec.LoadBalancer{Kind: spec.BuiltinBalancer}, spec.Drills{}, ""
	if s.Keep != nil {
		s.Keep = &spec.Keep{}
	}
	return &file, nil
}

// Prepare checks that the hosts hold nothing but the adopted cluster, which may be nil. from is the version to create; "" means the minor
// version before that of want.
func (t *Test) Prepare(ctx context.Context, want, adopted *spec.Cluster, from string) (err error) {
	to := want.Spec.Kubernetes.Version
	if adopted == nil {
		newest := release.Newest
		if want.Spec.Artifacts.Source == "upstream" {
			newest = release.NewestReleased
		}
		from = cmp.Or(from, newest("kubernetes", release.Since(release.Minor(to)-1).String()))
		t.grown = *want
		t.grown.Spec.Kubernetes.Version = "v" + strings.TrimPrefix(from, "v")
		t.first = t.grown
		t.first.Spec.Hosts = lists.Where(want.Spec.Hosts, func(h spec.Host) bool {
			return h.Name == want.ControlPlanes()[0].Name || !h.Has(spec.RoleControlPlane)
		})
	} else if t.first, t.grown, err = grow(*adopted, want); err != nil {
		return err
	}
	if from = t.first.Spec.Kubernetes.Version; release.Compare(from, to) >= 0 || release.Minor(to)-release.Minor(from) > 1 {
		return fmt.Errorf("the test would upgrade from %s to %s; it needs a newer patch, or the next minor version", from, to)
	}
	t.upgraded = t.grown
	t.upgraded.Spec.Kubernetes.Version = to
	t.report = Report{From: from, To: to, Flavour: t.first.Spec.Kubernetes.Flavour}
	if err := t.write(&t.grown); err != nil {
		return err
	}
	return t.With(func(s Session) error { return t.requireEmpty(ctx, s) })
}

// grow returns an adopted cluster before and after the other hosts of want have joined it.
func grow(found spec.Cluster, want *spec.Cluster) (first, grown spec.Cluster, err error) {
	if found.Spec.Adopted == nil || feature.Reset.Refusal(found.Spec.Origins()) != "" || found.Spec.Origins().EtcdUnmanaged() {
		return first, grown, errors.New("the test can adopt only a kubeadm cluster with etcd on its control plane nodes")
	}
	s, spare := &found.Spec, slices.Clone(want.Spec.Hosts)
	running := s.Artifacts.Versions // any other version would make the adoption an upgrade of etcd
	s.Hosts, s.SSH, s.Artifacts, s.Upgrade, s.Keep = slices.Clone(s.Hosts), want.Spec.SSH, want.Spec.Artifacts, want.Spec.Upgrade, nil
	s.Artifacts.Versions = running
	for i, h := range s.Hosts {
		at := slices.IndexFunc(spare, func(o spec.Host) bool {
			return o.Internal() == h.Internal() && o.Has(spec.RoleControlPlane) == h.Has(spec.RoleControlPlane)
		})
		if at < 0 {
			return first, grown, fmt.Errorf("the cluster includes %s (%s), which you did not list in that role", h.Name, h.Internal())
		}
		s.Hosts[i].InternalAddress, s.Hosts[i].Address, s.Hosts[i].SSH = h.Internal(), spare[at].Address, spare[at].SSH
		spare = slices.Delete(spare, at, at+1)
	}
	if len(spare) == 0 {
		return first, grown, errors.New("the cluster already has all the hosts; the test needs an empty one to add")
	}
	grown = found
	grown.Spec.Hosts = slices.Concat(s.Hosts, spare)
	if s.LoadBalancer.Kind == spec.NoBalancer {
		grown.Spec.ControlPlaneEndpoint, grown.Spec.LoadBalancer = want.Spec.ControlPlaneEndpoint, want.Spec.LoadBalancer
	}
	return found, grown, nil
}

//go:embed survey.sh
var surveyScript string

func survey(ctx context.Context, h host.Host) (host.Reply, error) {
	return host.Query(ctx, h, host.Script{What: "look for a cluster", Text: layout.Systemd().Script(surveyScript)})
}

func (t *Test) requireEmpty(ctx context.Context, s Session) error {
	var all []error
	for _, h := range s.File.Spec.Hosts {
		r, err := survey(ctx, s.Hosts[model.HostID(h.Name)])
		owner, has := strings.TrimSpace(r.Text("cluster")), strings.Fields(r.Text("processes")+" "+r.Text("data"))
		switch {
		case err != nil:
		case owner != "":
			err = fmt.Errorf("%s is not empty: it belongs to the cluster %q", h.Name, owner)
		case len(has) > 0 && !s.File.IsFound(h.Name):
			err = fmt.Errorf("%s is not empty: it has %s", h.Name, strings.Join(has, ", "))
		}
		all = append(all, err)
		t.report.Hosts = append(t.report.Hosts, Host{strings.TrimSpace(r.Text("platform")), h.Name == t.subject()})
	}
	return errors.Join(all...)
}

// Description says what Run will do.
func (t *Test) Description() string {
	list := func(c spec.Cluster) string {
		return strings.Join(lists.Map(c.Spec.Hosts, func(h spec.Host) string { return h.Name + " (" + h.Address + ")" }), ", ")
	}
	text := fmt.Sprintf("This runs a cluster on %s.\nIt installs packages, changes kernel settings, drops all of %s's traffic except SSH "+
		"for a while,\nrestores a snapshot, upgrades from %s to %s, and resets the hosts.\n",
		list(t.grown), t.subject(), t.report.From, t.report.To)
	if t.first.Spec.Adopted != nil {
		text += "The existing cluster on " + list(t.first) + " is DESTROYED, with all of its workloads.\n"
	}
	return text
}
