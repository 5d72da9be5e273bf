package adopt

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

var now = time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)

const clusterConfiguration = `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
clusterName: kubernetes
kubernetesVersion: v1.36.3
certificatesDir: /etc/kubernetes/pki
networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12, dnsDomain: cluster.local}
etcd: {local: {dataDir: /data/etcd}}
apiServer:
  certSANs: [k8s.example.com]
  extraArgs: [{name: event-ttl, value: 2h}, {name: gone, value: "1"}]
  extraVolumes: [{name: extra, hostPath: /srv/extra, mountPath: /extra}]
`

var rsaKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

func certificate(t *testing.T, names []string, addresses ...string) []byte {
	t.Helper()
	key, err := rsaKey()
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "kube-apiserver"}, NotBefore: now,
		NotAfter: now.AddDate(1, 0, 0), DNSNames: names}
	for _, a := range addresses {
		c.IPAddresses = append(c.IPAddresses, net.ParseIP(a))
	}
	return pkitest.SelfSigned(t, c, key)
}

func manifest(image string, command ...string) string {
	return "spec:\n  containers:\n  - image: " + image + "\n    command: [" + strings.Join(command, ", ") + "]\n  volumes:\n" +
		"  - {name: k8s-certs, hostPath: {path: /etc/kubernetes/pki}}\n  - {name: extra, hostPath: {path: /srv/extra}}\n"
}

// lone returns a cluster with a single control plane node and an unreachable worker.
func lone(t *testing.T) Survey {
	t.Helper()
	apiserver := []string{"kube-apiserver", "--advertise-address=10.0.0.11", "--event-ttl=2h", "--profiling=false", "--secure-port=6443",
		"--client-ca-file=/etc/kubernetes/pki/ca.crt", "--tls-cert-file=/etc/kubernetes/pki/apiserver.crt"}
	etcd := []string{"etcd", "--data-dir=/data/etcd", "--advertise-client-urls=https://10.0.0.11:2379",
		"--initial-advertise-peer-urls=https://10.0.0.11:2380", "--listen-metrics-urls=http://127.0.0.1:2381"}
	seen := Seen{Hostname: "cp1", Addresses: []string{"10.0.0.11"}, ManifestDir: "/etc/kubernetes/manifests",
		Server: "https://10.0.0.11:6443",
		Processes: []Process{{Name: "kube-apiserver", Argv: apiserver}, {Name: "etcd", Argv: etcd},
			{Name: "kubelet", Argv: []string{"kubelet", "--config=/x", "--v=4"}}},
		Files: map[string]string{
			"/etc/kubernetes/manifests/kube-apiserver.yaml": manifest("registry.k8s.io/kube-apiserver:v1.36.3", apiserver...),
			"/etc/kubernetes/manifests/etcd.yaml":           manifest("registry.k8s.io/etcd:3.6.8-0", etcd...),
			"/etc/kubernetes/manifests/kube-vip.yaml":       "kind: Pod\n",
		},
		Certs: map[string][]byte{"/etc/kubernetes/pki/apiserver.crt": certificate(t,
			[]string{"cp1", "kubernetes", "k8s.example.com", "old.example.com"},
			"10.0.0.11", "10.96.0.1", "203.0.113.7")},
		Keys: []string{"/etc/kubernetes/pki/apiserver.key", "/etc/kubernetes/pki/ca.key", "/etc/kubernetes/pki/front-proxy-ca.key"},
		CNI:  map[string]string{"/etc/cni/net.d/10-x.conflist": "{}"},
	}
	cp1 := Node{Name: "cp1", Address: "10.0.0.11", Kubelet: "v1.36.3", ControlPlane: true, Tainted: true, Ready: true}
	w1 := Node{Name: "w1", Address: "10.0.0.21", Kubelet: "v1.36.2", Ready: true}
	return Survey{API: API{Kubeadm: clusterConfiguration, KubeProxy: "mode: nftables\n", Kubelet: kubeletConfig, Nodes: []Node{cp1, w1}},
		Members: []Member{{Name: "cp1", Address: "10.0.0.11"}},
		Machines: []Machine{
			{Name: "cp1", Address: "10.0.0.11", Internal: "10.0.0.11", Seen: seen, Node: &cp1, Member: &Member{Name: "cp1", Address: "10.0.0.11"}},
			{Name: "w1", Address: "10.0.0.21", Internal: "10.0.0.21", Seen: Seen{Err: errors.New("no route")}, Node: &w1}},
		Options: Options{Name: "prod", Now: now, SSH: spec.SSH{User: "root"}}}
}

// kubeletConfig is kubeadm's ConfigMap for kubelets, with four custom settings.
const kubeletConfig = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous: {enabled: false}
  webhook: {cacheTTL: 0s, enabled: true}
  x509: {clientCAFile: /etc/kubernetes/pki/ca.crt}
authorization:
  mode: Webhook
  webhook: {cacheAuthorizedTTL: 0s, cacheUnauthorizedTTL: 0s}
cgroupDriver: systemd
clusterDNS: [169.254.20.10]
clusterDomain: cluster.local
containerRuntimeEndpoint: ""
crashLoopBackOff: {}
evictionHard: {memory.available: 100Mi}
healthzBindAddress: 127.0.0.1
healthzPort: 10248
logging:
  flushFrequency: 0
  options: {json: {infoBufferSize: "0"}, text: {infoBufferSize: "0"}}
  verbosity: 0
maxPods: 60
oomScoreAdj: 0
resolvConf: /run/systemd/resolve/resolv.conf
rotateCertificates: true
staticPodPath: /etc/kubernetes/manifests
syncFrequency: 0s
`

func TestMake(t *testing.T) {
	text, r, err := lone(t).Make()
	if err != nil {
		t.Fatal(err)
	}
	file, _, err := spec.Parse("cluster.yaml", text)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	s := file.Spec
	if s.ControlPlaneEndpoint != "" || s.LoadBalancer.Kind != "none" || s.PKI.KeyAlgorithm != "RSA-2048" ||
		s.Encryption.Provider != "none" ||
		!slices.Equal(s.CertSANs, []string{"k8s.example.com", "old.example.com", "203.0.113.7"}) ||
		len(s.Adopted.Paths) != 1 || s.Adopted.Paths["etcdData"] != "/data/etcd" || len(s.Adopted.Ports) != 0 ||
		!slices.Equal(s.Adopted.Hosts, []string{"cp1", "w1"}) ||
		!maps.Equal(s.Artifacts.Versions, map[string]string{"containerd": release.Recommended("containerd"),
			"runc": release.Recommended("runc")}) {
		t.Errorf("the file is\n%s", text)
	}
	if k := s.KubeletConfiguration; len(k) != 4 ||
		fmt.Sprint(k["maxPods"], k["oomScoreAdj"], k["evictionHard"], k["clusterDNS"]) != "60 0 map[memory.available:100Mi] [169.254.20.10]" {
		t.Errorf("new kubelets would get %v", k)
	}
	says := r.Text()
	testenv.Contains(t, says, "endpoint: none", "--event-ttl=2h (in kubeadm's configuration)",
		"--profiling=false (in the manifest only: kubeadm upgrade would drop it)",
		"--gone is in kubeadm's configuration but not in the manifest",
		"mounts /srv/extra (volume extra)", "kubelet: --v=4", "w1: could not be inspected",
		"kube-vip.yaml is not one of kubeadm's static pods",
		"no inspected control plane node has /etc/kubernetes/pki/etcd/ca.key\n",
		"kubelet is v1.36.2 on w1 but v1.36.3 on cp1")
	if strings.Contains(says, "k8s-certs") || strings.Contains(says, "--advertise-address") {
		t.Errorf("the report lists kubeadm's defaults:\n%s", says)
	}
}

// An etcd on an unreachable host stays external, and the file has the certificate paths that differ from kubeadm's.
func TestMakeExternalEtcd(t *testing.T) {
	f := lone(t)
	f.API.Kubeadm = strings.Replace(clusterConfiguration, "{local: {dataDir: /data/etcd}}", "{external: {endpoints: "+
		"[\"https://10.0.0.31:2379\"], caFile: /etc/kubernetes/pki/etcd/ca.crt, certFile: /srv/etcd/client.crt, "+
		"keyFile: /srv/etcd/client.key}}", 1)
	cp1 := &f.Machines[0]
	delete(cp1.Seen.Files, "/etc/kubernetes/manifests/etcd.yaml")
	cp1.Seen.Processes, cp1.Member = slices.Delete(cp1.Seen.Processes, 1, 2), nil
	f.Machines = append(f.Machines, Machine{Name: "e1", Address: "10.0.0.31", Internal: "10.0.0.31",
		Member: &Member{Name: "e1", Address: "10.0.0.31"}, Seen: Seen{Err: errors.New("no route")}})
	text, r, err := f.Make()
	if err != nil {
		t.Fatal(err)
	}
	file, _, err := spec.Parse("cluster.yaml", text)
	if err != nil {
		t.Fatal(err)
	}
	a := file.Spec.Adopted
	if want := map[string]string{"etcdClient": "/srv/etcd/client.crt", "etcdClientKey": "/srv/etcd/client.key"}; !maps.Equal(
		a.Paths, want) || file.Spec.Etcd.Topology != spec.TopologyExternal || file.OriginOf("e1", false) != model.Elsewhere {
		t.Errorf("the file is\n%s", text)
	}
	if strings.Contains(r.Text(), "etcd/ca.key") || strings.Contains(r.Text(), "e1: could not be inspected") {
		t.Errorf("the report asks for something that is not needed:\n%s", r.Text())
	}
}

func TestNotKubeadm(t *testing.T) {
	f := lone(t)
	f.API.Kubeadm = ""
	if _, _, err := f.Make(); err == nil || !strings.Contains(err.Error(), "kubeadm-config") {
		t.Errorf("%v", err)
	}
}

// Falling back to a default is reported.
func TestUnreadableProxyMode(t *testing.T) {
	f := lone(t)
	f.API.KubeProxy = "mode: [\n"
	if _, r, err := f.Make(); err != nil || !strings.Contains(r.Text(), "kube-proxy's configuration cannot be read") {
		t.Errorf("%v\n%s", err, r.Text())
	}
}

// The script's output on a host that is itself in a cgroup.
func TestRead(t *testing.T) {
	frames := host.NewFrames()
	argv := base64.StdEncoding.EncodeToString([]byte("/usr/bin/kubelet\x00--config=/c\x00--v\x004\x00"))
	pod := base64.StdEncoding.EncodeToString([]byte("etcd\x00--data-dir=/d\x00"))
	env := base64.StdEncoding.EncodeToString([]byte("ETCD_DATA_DIR=/e\x00ETCD_PEER_KEY_FILE=/k\x00"))
	nginx := base64.StdEncoding.EncodeToString([]byte("nginx: master process /usr/sbin/nginx -c /n.conf\x00\x00"))
	id := strings.Repeat("0a", 32)
	answer, err := frames.Parse(frames.Print("hostname", "cp1\n", "address", "2: eth0    inet 10.0.0.11/24 scope global eth0\n",
		"now", "1795921205\n", "processes", "kubelet /lab/system.slice/kubelet.service "+argv+"\n"+
			"etcd /lab/kubepods.slice/x.slice/crio-"+id+".scope/container "+pod+" "+env+"\nnginx /lab/system.slice/lb.service "+nginx+" \n",
		"first", "/lab/init.scope\n", "failing", "kube-proxy proxy.service /bin/kube-proxy\n",
		"unit proxy.service", "FragmentPath=/u/proxy.service\n",
		"file /u/proxy.service", "[Service]\nEnvironment=ARGS=--config=/p\nExecStart=/bin/kube-proxy $ARGS\n", "unknown frame", "z\n"))
	if err != nil {
		t.Fatal(err)
	}
	s := read(answer, time.Unix(1795921200, 0))
	kubelet, _ := s.Process("kubelet")
	etcd, _ := s.Process("etcd")
	if kubelet.Unit != "kubelet" || kubelet.Contained || !etcd.Contained || etcd.Unit != "" || s.Flag("kubelet", "v") != "4" ||
		s.Flag("etcd", "data-dir") != "/d" || s.Flag("etcd", "peer-key-file") != "/k" || s.Flag("nginx", "c") != "/n.conf" ||
		s.Flag("kube-proxy", "config") != "/p" ||
		!slices.Equal(s.Addresses, []string{"10.0.0.11"}) || s.Offset != 5*time.Second {
		t.Errorf("%+v", s)
	}
}

// In an expired cluster the pods have exited, and their manifests give the same file.
func TestMakeExpired(t *testing.T) {
	f := lone(t)
	f.Options.Now = now.AddDate(2, 0, 0)
	running, _, _ := f.Make()
	f.Machines[0].Seen.Processes, f.API.Stored = nil, "etcd on cp1"
	text, r, err := f.Make()
	if err != nil || string(text) != string(running) || !strings.Contains(r.Text(), "expired certificates: 1,") ||
		!strings.Contains(r.Text(), "were read from etcd on cp1") {
		t.Errorf("%v\n%s\n%s", err, text, r.Text())
	}
}

func TestDefaultProxyModeIsLeftOut(t *testing.T) {
	var m maker
	m.API.KubeProxy, m.file.Spec.Kubernetes.Version = "mode: nftables\n", "v1.34.3"
	if m.network(); m.file.Spec.Network.ProxyMode != "" {
		t.Errorf("after a manual switch, the file would ask for %s", m.file.Spec.Network.ProxyMode)
	}
}
