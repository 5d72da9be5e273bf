package units

import (
	"encoding/base64"
	"maps"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

const fileOfTwo = `# Written by quorate adopt on 2027-01-15. Anything not specified here keeps its existing configuration.
apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata:
  name: kubernetes
spec:
  kubernetes:
    version: v1.36.3
  controlPlaneEndpoint: 127.0.0.1:8443
  loadBalancer:
    kind: nginx
  network:
    podCIDR: 172.30.0.0/16
    serviceCIDR: 10.254.0.0/16
    cni: none
    nodePortRange: 30000-32767
  encryption:
    provider: none
  addons:
    ownDNS: true
  adopted:
    from: units
    hosts:
      - cp1
      - cp2
    paths:
      apiClient: /etc/kubernetes/cert/kubernetes.pem
      apiClientKey: /etc/kubernetes/cert/kubernetes-key.pem
      ca: /etc/kubernetes/cert/ca.pem
      caKey: /etc/kubernetes/cert/ca-key.pem
      etcdCA: /etc/kubernetes/cert/ca.pem
      etcdCAKey: /etc/kubernetes/cert/ca-key.pem
      etcdClient: /etc/kubernetes/cert/kubernetes.pem
      etcdClientKey: /etc/kubernetes/cert/kubernetes-key.pem
      etcdData: /data/k8s/etcd/data
      etcdLog: /data/k8s/etcd/wal
      frontProxyCA: /etc/kubernetes/cert/ca.pem
      frontProxyCAKey: /etc/kubernetes/cert/ca-key.pem
      loadBalancer: /data/k8s/kube-nginx/kube-nginx.conf
      pki: /etc/kubernetes/cert
      serviceAccountKey: /etc/kubernetes/cert/sa-key.pem
      serviceAccountPublicKey: /etc/kubernetes/cert/sa.pem
    units:
      etcd: kube-etcd
    runs:
      etcd:
        - cp1
        - cp2
      front-door:
        - cp1
        - cp2
      kube-apiserver:
        - cp1
        - cp2
      kube-controller-manager:
        - cp1
        - cp2
      kube-scheduler:
        - cp1
        - cp2
    addresses:
      cp1: 10.0.0.11
      cp2: 10.0.0.12
    certificates:
      /etc/kubernetes/cert/etcd.pem: /etc/kubernetes/cert/etcd-key.pem
      /etc/kubernetes/cert/kube-controller-manager.pem: /etc/kubernetes/cert/kube-controller-manager-key.pem
      /etc/kubernetes/cert/kubernetes.pem: /etc/kubernetes/cert/kubernetes-key.pem
      /etc/kubernetes/cert/proxy-client.pem: /etc/kubernetes/cert/proxy-client-key.pem
  ssh:
    user: root
  hosts:
    - name: cp1
      address: 10.0.0.11
      roles:
        - control-plane
    - name: cp2
      address: 10.0.0.12
      roles:
        - control-plane
`

func TestFile(t *testing.T) {
	all := map[string]string{"ca": pemOf(t, "kubernetes-ca", true), "kubernetes": pemOf(t, "kubernetes", false)}
	make := func(more map[string]string) (string, error) {
		second := maps.Clone(all)
		maps.Copy(second, more)
		c := Find(t.Context(), []host.Host{controlPlane(t, "cp1", "10.0.0.11", all), controlPlane(t, "cp2", "10.0.0.12", second)}, nil, nil)
		c.NodesErr, c.Version = "", "v1.36.3" // as an API server reports it
		text, err := c.File(Options{SSH: spec.SSH{User: "root"}, Now: time.Unix(1800000000, 0)})
		return string(text), err
	}
	if text, err := make(nil); err != nil || text != fileOfTwo {
		t.Errorf("%v\n%s", err, text)
	}
	nginx := func(edits ...string) map[string]string {
		text := strings.NewReplacer(edits...).Replace(file(t, "kube-nginx.conf"))
		return map[string]string{"balancer /data/k8s/kube-nginx/kube-nginx.conf": text}
	}
	for _, listen := range []string{"*:8443", "8443"} {
		if text, err := make(nginx(":6443", ":16443", "*:8443", listen)); err != nil || text != fileOfTwo {
			t.Errorf("with an nginx on cp2 that forwards %s to another load balancer: %v\n%s", listen, err, text)
		}
	}
	want := strings.Replace(fileOfTwo, "front-door:\n        - cp1\n        - cp2", "front-door: cp1", 1)
	if text, err := make(nginx(":6443", ":30443", ":8443", ":443")); err != nil || text != want {
		t.Errorf("with an nginx on cp2 that is not for the API: %v\n%s", err, text)
	}
}

func TestFileOfUnusualLayouts(t *testing.T) {
	const (
		etcdUnit  = "file /etc/systemd/system/kube-etcd.service"
		etcd      = "etcd 12 kube-etcd.service /opt/k8s/bin/etcd\n"
		api       = "kube-apiserver 11 kube-apiserver.service /opt/k8s/bin/kube-apiserver\n"
		scheduler = "kube-scheduler 15 kube-scheduler.service /opt/k8s/bin/kube-scheduler\n"
	)
	certs := map[string]string{"ca": pemOf(t, "kubernetes-ca", true), "kubernetes": pemOf(t, "kubernetes", false)}
	otherData := strings.Replace(file(t, "kube-etcd.service"), "--data-dir=/data/k8s/etcd/data", "--data-dir=/srv/etcd", 1)
	wrapped := "etcd 12 kube-etcd.service /opt/k8s/bin/etcd " + base64.StdEncoding.EncodeToString([]byte("etcd\x00--name=b\x00")) + "\n"

	for name, c := range map[string]struct {
		address string // of the second host; the first lists 10.0.0.12 as a member
		second  map[string]string
		want    string // in the file or the report
		refused bool
	}{
		"another data directory": {address: "10.0.0.12", second: map[string]string{etcdUnit: otherData},
			want: "hostPaths:\n      cp2:\n        etcdData: /srv/etcd\n        etcdLog: /data/k8s/etcd/wal\n"},
		"a dedicated member": {address: "10.0.0.12", second: map[string]string{"running": etcd},
			want: "address: 10.0.0.12\n      roles:\n        - etcd\n"},
		"another cluster's etcd": {address: "10.0.0.50",
			second: map[string]string{"running": etcd, etcdUnit: "[Service]\nExecStart=/opt/k8s/bin/etcd\n"},
			want:   "cp2: the etcd of unit kube-etcd is not the member"},
		"a member that is down": {address: "10.0.0.12", second: map[string]string{"running": api},
			want: "cp2 is listed as an etcd member, but runs no etcd unit", refused: true},
		"an API server that is down": {address: "10.0.0.12", second: map[string]string{"running": etcd + scheduler},
			want: "cp2 runs etcd and controllers, but no API server", refused: true},
		"a script that starts etcd": {address: "10.0.0.12",
			second: map[string]string{"running": api + wrapped, etcdUnit: "[Service]\nExecStart=/opt/start.sh\n"},
			want:   "its unit starts /opt/start.sh instead of etcd itself; make ExecStart run etcd", refused: true},
	} {
		maps.Copy(c.second, certs)
		hosts := []host.Host{controlPlane(t, "cp1", "10.0.0.11", certs), controlPlane(t, "cp2", c.address, c.second)}
		found := Find(t.Context(), hosts, nil, nil)
		found.NodesErr, found.Version = "", "v1.36.3"

		text, err := found.File(Options{SSH: spec.SSH{User: "root"}})

		if all := string(text) + found.Report(text, err).Text(); (err != nil) != c.refused || !strings.Contains(all, c.want) {
			t.Errorf("%s: %v; want %q in\n%s", name, err, c.want, text)
		}
	}
}

func TestFileWithoutTheCAKey(t *testing.T) {
	text, report := adoptOne(t, map[string]string{"keys": ""})
	testenv.Contains(t, text, "caKey: /etc/kubernetes/cert/ca-key.pem\n")
	testenv.Contains(t, report, "was found on no host", "--ca-key")
}

func TestEndpointOnLoopbackWithoutNginx(t *testing.T) {
	for port, want := range map[string]string{"6443": "kind: none", "8443": "127.0.0.1:8443\n  loadBalancer:\n    kind: external"} {
		text, _ := adoptOne(t, map[string]string{
			"running": "kube-apiserver 11 kube-apiserver.service /opt/k8s/bin/kube-apiserver\netcd 12 kube-etcd.service /opt/k8s/bin/etcd\n",
			"conf /root/.kube/config": "kind: Config\ncurrent-context: a\ncontexts: [{name: a, context: {cluster: c, user: u}}]\n" +
				"clusters: [{name: c, cluster: {server: 'https://127.0.0.1:" + port + "'}}]\nusers: [{name: u, user: {}}]\n"})
		testenv.Contains(t, text, want)
	}
}

// The CA key may exist only on the operator's machine.
func TestFileWithCAKey(t *testing.T) {
	shared, err := pki.NewShared(pki.Options{KeyAlgorithm: pki.RSA2048})
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{"ca": string(shared.CA.Cert), "kubernetes": pemOf(t, "kubernetes", false), "keys": ""}
	c := Find(t.Context(), []host.Host{controlPlane(t, "cp1", "10.0.0.11", all)}, nil, nil)
	c.NodesErr, c.Version = "", "v1.36.3"
	o := Options{SSH: spec.SSH{User: "root"}, Now: time.Unix(1800000000, 0), CAKeyFile: "/home/me/cfssl/ca-key.pem", CAKey: shared.CA.Key}
	text, err := c.File(o)
	if err != nil || !strings.Contains(string(text), "caKeyFile: /home/me/cfssl/ca-key.pem\n") || strings.Contains(string(text), "PRIVATE") {
		t.Errorf("%v\n%s", err, text)
	}
	o.CAKey = shared.EtcdCA.Key
	if _, err := c.File(o); err == nil || !strings.Contains(err.Error(), "does not contain the key for /etc/kubernetes/cert/ca.pem") {
		t.Errorf("another authority's key: %v", err)
	}
}

// A failing unit counts as part of the cluster only if expired certificates explain the failure.
func TestUnitsThatFail(t *testing.T) {
	for now, want := range map[string]bool{"1800000000": false, "2200000000": true} {
		h := controlPlane(t, "cp1", "10.0.0.11", map[string]string{"now": now, "kubernetes": pemOf(t, "kubernetes", false),
			"running": "kube-apiserver 0 kube-apiserver.service /opt/k8s/bin/kube-apiserver\nkubelet 0 kubelet.service /usr/bin/kubelet\n"})
		seen := Find(t.Context(), []host.Host{h}, nil, nil).Hosts[0]
		_, server := seen.Service("kube-apiserver")
		if _, kubelet := seen.Service("kubelet"); server != want || kubelet {
			t.Errorf("at %s: API server %t, a kubelet that has had no node %t", now, server, kubelet)
		}
	}
}

func TestCertificateAfterItsKey(t *testing.T) {
	cert, key := pkitest.Issue(t, pkitest.Keys(t), pki.Cert{Issuer: pki.KubernetesCA, CommonName: "admin", Client: true}, time.Now())
	if c := certificate("admin.pem", append(key, cert...)); c.Problem != "" || c.Subject != "CN=admin" || c.Key != "ECDSA-P-256" {
		t.Errorf("subject %q, key %q, problem %q", c.Subject, c.Key, c.Problem)
	}
}

func TestFlagsOfAnOldAPIServer(t *testing.T) {
	unit := strings.NewReplacer("--service-account-signing-key-file", "--unrelated", "--encryption-", "--experimental-encryption-").
		Replace(file(t, "kube-apiserver.service"))
	text, report := adoptOne(t, map[string]string{"file /etc/systemd/system/kube-apiserver.service": unit})
	if !strings.Contains(text, "serviceAccountKey: /etc/kubernetes/cert/sa-key.pem") || strings.Contains(report, "not encrypted") {
		t.Error(text, report)
	}
}
