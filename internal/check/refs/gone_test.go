package refs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/util/testenv"
)

// An adopted cluster that has forgotten the address of cp3, while its file still lists it as a certificate name.
func TestReferencesAreFoundByWhatReadsThem(t *testing.T) {
	root, at := t.TempDir(), layout.Kubeadm()
	for _, p := range []*string{&at.Nginx.Config, &at.Balancer.Config, &at.UnitDir, &at.Etcd.Initial, &at.Kubelet.Flags,
		&at.Kubelet.Manifests, &at.CNI.Conf, &at.PodNetwork.Routes, &at.Kubelet.Config, &at.Kubernetes, &at.Kubelet.Kubeconfig,
		&at.KubeProxy.Kubeconfig, &at.Scheduler.Kubeconfig, &at.ControllerManager.Kubeconfig, &at.PKI.Dir} {
		*p = root + *p
	}
	for path, text := range map[string]string{
		"/etc/systemd/system/db.service":   "[Service]\nEnvironmentFile=-/opt/db/env\nExecStart=/opt/db/etcd \\\n  --config-file=/opt/db/conf\n",
		"/opt/db/env":                      "ETCD_INITIAL_CLUSTER=a=https://10.0.0.11:2380,c=https://10.0.0.13:2380\nPASSWORD=hunter2\n",
		"/opt/db/conf":                     "peer: https://10.0.0.13:2380\n",
		"/opt/db/etcd":                     "\x7fELF\x00 10.0.0.13:2379\n",
		"/etc/systemd/system/save.timer":   "[Timer]\nOnCalendar=daily\n",
		"/etc/systemd/system/save.service": "[Service]\nExecStart=/bin/sh \"/usr/local/bin/x/save.sh\"\n",
		"/usr/local/bin/x/save.sh":         "#!/bin/sh\nENDPOINTS='https://10.0.0.13:2379'\nIP=10.0.0.13\n",
		"/etc/kubernetes/manifests/lb.yml": "volumes:\n- hostPath:\n    path: \"/srv/lb\"\n- hostPath: {path: /etc/kubernetes}\n" +
			"- hostPath: {path: /}\nargs: [10.0.0.13:6443]\n",
		"/srv/lb/lb.cfg":              "backend api\n  server c 10.0.0.13:6443\n",
		"/srv/unread.conf":            "10.0.0.13:6443\n",
		"/etc/kubernetes/cluster.yml": "apiVersion: kubeadm.k8s.io/v1beta4\ncertSANs: [10.0.0.13]\nendpoints: [https://10.0.0.13:2379]\n",
		"/etc/hosts":                  "10.0.0.13 cp3.cluster.local cp3\n10.0.0.100 vip\n",
	} {
		testenv.CreateFile(t, root+path, text, 0o644)
	}
	c := prod()
	c.Gone, c.Declared = map[string]string{"cp3": "cp3"}, map[string]bool{"10.0.0.13": true, "cp3": true, "10.0.0.100": true}
	seen, not, err := c.searchHost(t.Context(), hosttest.Local("w1"), at, inventory.Inventory{}, root)
	if err != nil || len(not) > 0 || strings.Contains(fmt.Sprint(seen), "hunter2") {
		t.Fatal(err, not, seen)
	}
	var got []string
	for _, ref := range Evaluate(c, seen, nil).Refs {
		got = append(got, fmt.Sprintf("%s:%d %s", strings.TrimPrefix(ref.Place, root), ref.Line, ref.Kind))
		if strings.Contains(ref.Fix, c.Endpoint) && !strings.HasSuffix(ref.Names, ":6443") {
			t.Errorf("%s: %s", ref.Names, ref.Fix)
		}
	}
	want := []string{"/etc/hosts:1 hosts file", "/etc/kubernetes/cluster.yml:3 kubeadm configuration",
		"/etc/kubernetes/manifests/lb.yml:6 static pod", "/opt/db/conf:1 unit", "/opt/db/env:1 unit", "/srv/lb/lb.cfg:2 load balancer",
		"/usr/local/bin/x/save.sh:2 script", "/usr/local/bin/x/save.sh:3 script"}
	if got = slices.Compact(got); !slices.Equal(got, want) {
		t.Errorf("found\n%s", strings.Join(got, "\n"))
	}
}

func TestEndpointOnARemovedHost(t *testing.T) {
	c := prod()
	c.Endpoint, c.Gone, c.Declared = "10.0.0.13:6443", nil, map[string]bool{"10.0.0.13": true}
	client := Mention{Kind: Kubeconfig, Name: "10.0.0.13", Port: "6443"}
	if r := Evaluate(c, []Mention{client, {Kind: Unit, Name: "10.0.0.13", Port: "2379"}}, nil); len(r.Refs) > 0 {
		t.Errorf("it may be a virtual IP: %+v", r.Refs)
	}
	r := Evaluate(c, []Mention{client, {Kind: Unit, Name: "10.0.0.13", Port: "2380"}}, nil)
	if len(r.Refs) != 2 || strings.Contains(r.Text(), "the endpoint") {
		t.Errorf("it was an etcd member: %s", r.Text())
	}
}

func TestWorkloads(t *testing.T) {
	servers := []kubeapi.FixedServer{{Workload: "DaemonSet a/pinned", Host: "10.0.0.11", Port: "6443"},
		{Workload: "Deployment a/stale", Host: "10.0.0.13", Port: "6443"}, {Workload: "Deployment a/fine", Host: "api.prod.example"}}
	seen, not := InWorkloads(servers, []model.FixedClient{{Name: "DaemonSet a/pinned", Server: "10.0.0.11:6443",
		Hosts: model.SetOf[model.HostID]("cp1"), Fix: "x"}}, nil)
	r := Evaluate(prod(), seen, not)
	if len(r.Refs) != 2 || !strings.HasSuffix(r.Refs[0].Why, "only through cp1") || r.Refs[1].Why != "cp3 left the cluster" {
		t.Error(r.Text())
	}
}

func TestFencedHostIsNotAStaleReference(t *testing.T) {
	c := prod()
	c.Gone, c.Fence = map[string]string{"10.0.0.13": "cp3"}, "/fence"
	mentions := []Mention{{Host: "cp1", Kind: Unit, Place: "/fence", Name: "10.0.0.13"},
		{Host: "cp1", Kind: Unit, Place: "/a", Name: "10.0.0.13"}}

	if got := Evaluate(c, mentions, nil).Refs; len(got) != 1 || got[0].Place != "/a" {
		t.Errorf("%+v", got)
	}
}
