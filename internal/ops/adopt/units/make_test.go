package units

import (
	"maps"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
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
	etcd := file(t, "kube-etcd.service")
	for says, more := range map[string]map[string]string{
		"etcdData is /data/k8s/etcd/data on cp1 but /srv/etcd on cp2": {"file /etc/systemd/system/kube-etcd.service": strings.Replace(
			etcd, "--data-dir=/data/k8s/etcd/data", "--data-dir=/srv/etcd", 1)},
		"cp2 runs only one of etcd and the API server": {"running": "etcd 12 kube-etcd.service /opt/k8s/bin/etcd \n"},
	} {
		if text, err := make(more); err == nil || !strings.Contains(err.Error(), says) || text != "" {
			t.Errorf("%v; want %q\n%s", err, says, text)
		}
	}
	all["keys"] = ""
	if _, err := make(nil); err == nil || !strings.Contains(err.Error(), "/etc/kubernetes/cert/ca-key.pem, mode 600") {
		t.Errorf("without the CA's key: %v", err)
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
