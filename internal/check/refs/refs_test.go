package refs

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/util/testenv"
)

// prod returns a cluster of cp1, cp2 and w1, from which cp3 was removed.
func prod() Cluster {
	return Cluster{
		Endpoint: "api.prod.example:8443",
		Live: map[string]bool{"cp1": true, "cp2": true, "w1": true, "10.0.0.11": true, "10.0.0.12": true, "10.0.0.21": true,
			"fd00::11": true, "api.prod.example": true},
		Gone:           map[string]string{"cp3": "cp3", "10.0.0.13": "cp3", "fd00::13": "cp3"},
		Ports:          map[string]bool{"6443": true, "2379": true, "2380": true},
		EtcdClientPort: "2379", EtcdPeerPort: "2380",
		Networks: []netip.Prefix{netip.MustParsePrefix("10.244.0.0/16"), netip.MustParsePrefix("10.96.0.0/12")},
		CA:       []byte("our CA"), Own: map[[2]string]bool{{"cp1", "/etc/own"}: true},
	}
}

func TestStale(t *testing.T) {
	for name, at := range map[string]struct {
		m    Mention
		want string // a substring of the reason; "" if it is not stale
	}{
		"the address of one that left":      {Mention{Name: "10.0.0.13", Port: "22"}, "cp3 left the cluster"},
		"the same, IPv6 in another form":    {Mention{Name: "FD00:0::13"}, "cp3 left"},
		"its name":                          {Mention{Name: "CP3"}, "it left the cluster"},
		"its whole name":                    {Mention{Name: "cp3.prod.example."}, "cp3 left"},
		"a host of the cluster":             {Mention{Name: "10.0.0.12", Port: "6443", Certain: true}, ""},
		"its whole name, too":               {Mention{Name: "cp1.prod.example"}, ""},
		"the endpoint":                      {Mention{Name: "api.prod.example", Port: "8443", Certain: true}, ""},
		"a Service":                         {Mention{Name: "10.96.0.1", Certain: true}, ""},
		"a pod":                             {Mention{Name: "10.244.7.7", Port: "6443"}, ""},
		"loopback":                          {Mention{Name: "127.0.0.1", Port: "6443", Certain: true}, ""},
		"any address":                       {Mention{Name: "::", Port: "2379"}, ""},
		"an unknown address":                {Mention{Name: "10.0.0.99", Port: "8080"}, ""},
		"an unknown address with etcd's":    {Mention{Name: "10.0.0.99", Port: "2380"}, "no host in the cluster has this address"},
		"an unknown address as the server":  {Mention{Name: "10.0.0.99", Certain: true}, "no host in the cluster has this address"},
		"an unknown name as the server":     {Mention{Name: "old.example", Certain: true}, "no host in the cluster has this name"},
		"an unknown name with a port of it": {Mention{Name: "other.example", Port: "6443"}, ""},
	} {
		got := prod().stale(at.m)
		if at.want == "" && got != "" || !strings.Contains(got, at.want) {
			t.Errorf("%s: %q, want %q", name, got, at.want)
		}
	}
	// A host that came back with the same name at another address.
	c := prod()
	c.Live["cp3"] = true
	if c.stale(Mention{Name: "cp3"}) != "" || c.stale(Mention{Name: "cp3.prod.example"}) != "" || c.stale(Mention{Name: "10.0.0.13"}) == "" {
		t.Error("the name lives, the address does not")
	}
}

func TestJudge(t *testing.T) {
	m := Mention{Host: "w1", Kind: Cron, Place: "/etc/cron.d/x", Line: 3, Name: "10.0.0.13", Port: "6443"}
	own := m
	own.Place, own.Host = "/etc/own", "cp1"
	r := Evaluate(prod(), []Mention{m, m, {Name: "10.0.0.11"}, own}, []string{"cp2: no answer"})
	if len(r.Refs) != 2 || r.Refs[0].Host != "cp1" || !strings.Contains(r.Refs[0].Fix, "quorate apply") || r.OK() || r.More != 0 {
		t.Fatalf("%+v", r)
	}
	text := r.Text()
	testenv.Contains(t, text, "w1: cron /etc/cron.d/x:3: 10.0.0.13:6443: cp3 left the cluster\n  fix: remove the line, or "+
		"replace it with the endpoint (api.prod.example:8443)\n", "not checked: cp2: no answer\n")
	if r = Evaluate(prod(), nil, nil); !r.OK() || r.Text() != "no problems found\n" {
		t.Errorf("%+v", r)
	}
	var many []Mention
	for i := range most + 7 {
		m.Line = i + 1
		many = append(many, m)
	}
	if r = Evaluate(prod(), many, nil); len(r.Refs) != most || r.More != 7 || !strings.Contains(r.Text(), "7 more references") {
		t.Errorf("%d, %d", len(r.Refs), r.More)
	}
	for _, k := range []Kind{LoadBalancer, Kubeconfig, Unit, Manifest, Certificate, HostsFile, Cron, CNI, Settings, Member, Node, Endpoint,
		ConfigMap, Secret} {
		if prod().fix(Mention{Kind: k, Place: "kube-system/x key"}) == "" {
			t.Errorf("%s: what to do?", k)
		}
	}
}

func TestMentions(t *testing.T) {
	const text = "# 10.0.0.13 in a comment\n--initial-cluster=cp1=https://10.0.0.11:2380,cp3=https://10.0.0.13:2380\n" +
		"via [fd00::13]:6443 and 10.0.0.0/24, 10.0.0.13/32; mycp3 cp33 cp3.example\n"
	var got []string
	for _, m := range prod().mentions(text, Mention{}) {
		got = append(got, fmt.Sprintf("%d %s", m.Line, m.named()))
	}
	want := []string{"2 10.0.0.11:2380", "2 cp3", "2 10.0.0.13:2380", "3 [fd00::13]:6443", "3 10.0.0.13", "3 cp3.example"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// kubeconfig returns a kubeconfig with the given server and CA.
func kubeconfig(server, ca string) string {
	text := "apiVersion: v1\nkind: Config\nclusters:\n- name: c\n  cluster:\n    server: " + server + "\n"
	if ca != "" {
		text += "    certificate-authority-data: " + encode(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(ca)})) + "\n"
	}
	return text
}

// A kubeconfig for another cluster is ignored.
func TestServers(t *testing.T) {
	for name, at := range map[string]struct{ server, ca, why string }{
		"ours, one that left":     {"https://10.0.0.13:6443", "our CA", "cp3 left"},
		"ours, nobody's":          {"https://old.example:6443", "our CA", "no host"},
		"ours, the endpoint":      {"https://api.prod.example:8443", "our CA", ""},
		"another cluster's":       {"https://10.0.0.99:6443", "their CA", ""},
		"another's, same address": {"https://10.0.0.13:6443", "their CA", ""},
		"without a CA":            {"https://10.0.0.99:6443", "", "no host"},
		"no address":              {"local", "our CA", ""},
	} {
		seen, err := prod().servers([]byte(kubeconfig(at.server, at.ca)), Mention{Kind: Kubeconfig})
		r := Evaluate(prod(), seen, nil)
		if err != nil || (at.why == "") != (len(r.Refs) == 0) || at.why != "" && !strings.Contains(r.Refs[0].Why, at.why) {
			t.Errorf("%s: %v, %+v", name, err, r.Refs)
		}
	}
}

// api is a fake API that responds by path.
type api map[string]any

func (a api) Raw(_ context.Context, path string, params map[string]string) ([]byte, error) {
	if v, there := a[path+params["continue"]]; there {
		return json.Marshal(v)
	}
	return nil, errors.New("GET " + path + ": not found")
}

func TestObjects(t *testing.T) {
	secret := corev1.SecretList{Items: []corev1.Secret{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "deploy"},
		Data: map[string][]byte{"kubeconfig": []byte(kubeconfig("https://10.0.0.13:6443", "our CA") + "password: hunter2\n")}}}}
	objects := api{
		"/apis/discovery.k8s.io/v1/namespaces/default/endpointslices": discoveryv1.EndpointSliceList{Items: []discoveryv1.EndpointSlice{{
			Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.0.0.11", "10.0.0.77"}}}}}},
		"/api/v1/namespaces/kube-system/configmaps": corev1.ConfigMapList{ListMeta: metav1.ListMeta{Continue: "+2"}, Items: []corev1.ConfigMap{
			{ObjectMeta: metav1.ObjectMeta{Name: "quorate-cluster"}, Data: map[string]string{"departed.json": "10.0.0.13"}},
			{ObjectMeta: metav1.ObjectMeta{Name: "quorate-drills"}, Data: map[string]string{"verdicts": "cut@cp3"}},
			{ObjectMeta: metav1.ObjectMeta{Name: "kube-proxy"},
				Data: map[string]string{"kubeconfig.conf": kubeconfig("https://10.0.0.13:6443", "")}}}},
		"/api/v1/namespaces/kube-system/configmaps+2": corev1.ConfigMapList{Items: []corev1.ConfigMap{
			{ObjectMeta: metav1.ObjectMeta{Name: "monitor"}, Data: map[string]string{"a": "x: 10.0.0.11:2379\ny: 10.0.0.98:2379\n"}}}},
		"/api/v1/namespaces/kube-public/configmaps": corev1.ConfigMapList{},
		"/api/v1/secrets": secret,
	}
	seen, not := prod().InObjects(t.Context(), objects, false)
	r := Evaluate(prod(), seen, not)
	var got []string
	for _, ref := range r.Refs {
		got = append(got, ref.Place+" "+ref.Names)
	}
	want := []string{"EndpointSlice default/kubernetes 10.0.0.77", "kube-system/kube-proxy kubeconfig.conf 10.0.0.13:6443",
		"kube-system/monitor a 10.0.0.98:2379"}
	if !slices.Equal(got, want) || len(not) > 0 {
		t.Errorf("%q, %q", got, not)
	}
	if seen, not = prod().InObjects(t.Context(), objects, true); len(Evaluate(prod(), seen, not).Refs) != len(want)+1 {
		t.Errorf("%+v", seen)
	}
	text := Evaluate(prod(), seen, not).Text()
	if strings.Contains(text, "hunter2") || !strings.Contains(text, "Secret shop/deploy kubeconfig: 10.0.0.13:6443") {
		t.Errorf("%s", text)
	}
	delete(objects, "/api/v1/namespaces/kube-public/configmaps")
	if _, not = prod().InObjects(t.Context(), objects, false); len(not) != 1 || Evaluate(prod(), nil, not).OK() {
		t.Errorf("what could not be read is not said: %q", not)
	}
}

func TestHere(t *testing.T) {
	home := t.TempDir()
	testenv.CreateFile(t, home+"/.kube/config", kubeconfig("https://cp3:6443", "our CA"), 0o644)
	testenv.CreateFile(t, home+"/.kube/cache/x", "10.0.0.13:6443", 0o644)
	testenv.CreateFile(t, home+"/.kube/notes", "no kubeconfig, 10.0.0.13:6443", 0o644)
	listed := testenv.CreateFile(t, home+"/else.conf", kubeconfig("https://10.0.0.98:6443", "our CA"), 0o644)
	hosts := testenv.CreateFile(t, home+"/hosts", "127.0.0.1 localhost\n10.0.0.13 cp3\n", 0o644)
	seen, not := prod().OnThisMachine(home, listed+":"+home+"/none", hosts)
	var got []string
	for _, ref := range Evaluate(prod(), seen, not).Refs {
		got = append(got, filepath.Base(ref.Place)+" "+ref.Names)
	}
	want := []string{"config cp3:6443", "else.conf 10.0.0.98:6443", "hosts 10.0.0.13", "hosts cp3"}
	if !slices.Equal(got, want) || len(not) > 0 {
		t.Errorf("%q, %q", got, not)
	}
}

// apply is advised for a certificate only if it would issue it without the name.
func TestAdviceForACertificate(t *testing.T) {
	c := Cluster{Issued: map[[2]string][]string{{"cp1", "/server.crt"}: {"10.0.1.1"}, {"cp1", "/peer.crt"}: {"10.0.1.1", "10.0.0.1"}}}
	for place, applies := range map[string]bool{"/server.crt": true, "/peer.crt": false, "/other.crt": false} {
		fix := c.fix(Mention{Host: "cp1", Kind: Certificate, Place: place, Name: "10.0.0.1"})
		if strings.HasPrefix(fix, "run quorate apply") != applies {
			t.Errorf("%s: %s", place, fix)
		}
	}
}

// In an adopted cluster, quorate may write a path on one host and not on another.
func TestApplyFixesOnlyItsOwnFiles(t *testing.T) {
	c := Cluster{Own: map[[2]string]bool{{"added", "/etc/own"}: true}}
	for host, own := range map[string]bool{"added": true, "adopted": false} {
		if fix := c.fix(Mention{Host: host, Kind: Cron, Place: "/etc/own", Name: "10.0.0.1"}); strings.Contains(fix, "quorate apply") != own {
			t.Errorf("%s: %s", host, fix)
		}
	}
}
