package adopt

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/render/kubeletconfig"
	"quorate.dev/quorate/internal/util/testenv"
)

const unitConfiguration = `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
clusterName: cluster.local
kubernetesVersion: v1.33.4
controlPlaneEndpoint: %s
networking: {podSubnet: 10.233.64.0/18, serviceSubnet: 10.233.0.0/18, dnsDomain: cluster.local}
etcd: {external: {endpoints: ["https://10.0.0.11:2379"], caFile: /tls/root.pem, certFile: /tls/client.pem, keyFile: /tls/client-key.pem}}
apiServer: {certSANs: [cp1, w1, w1.cluster.local, 10.0.0.21, 10.233.0.1, api.internal, nowhere.internal]}
`

// unitCluster has a worker, and control plane nodes on which etcd is a unit that is configured by its environment. All clients
// use the endpoint, and /etc/hosts maps api.internal to cp1.
func unitCluster(t *testing.T, planes int, endpoint string) Survey {
	t.Helper()
	cert := certificate(t, []string{"cp1", "w1", "w1.cluster.local", "api.internal"}, "10.0.0.21", "10.233.0.1")
	f := Survey{API: API{Kubeadm: fmt.Sprintf(unitConfiguration, endpoint), KubeProxyServer: "https://" + endpoint, Tokens: 1},
		Options: Options{Now: now}}
	add := func(name, address string, plane bool) *Machine {
		node := Node{Name: name, Address: address, Kubelet: "v1.33.4", ControlPlane: plane, Tainted: plane, Ready: true}
		f.API.Nodes = append(f.API.Nodes, node)
		f.Machines = append(f.Machines, Machine{Name: name, Address: address, Internal: address, Node: &node, Seen: Seen{Hostname: name,
			Addresses: []string{address}, ManifestDir: "/etc/kubernetes/manifests", Server: "https://" + endpoint,
			HostsFile: "127.0.0.1 localhost\n# 10.9.9.9 api.internal\n10.0.0.11 api.internal\n", Kubelet: map[string]any{}}})
		return &f.Machines[len(f.Machines)-1]
	}
	for i := range planes {
		x := add(fmt.Sprint("cp", i+1), fmt.Sprint("10.0.0.1", i+1), true)
		x.Seen.Processes = []Process{etcdUnit(x.Name, x.Internal), {Name: "kube-apiserver", Contained: true, Argv: []string{"kube-apiserver",
			"--tls-cert-file=/etc/kubernetes/pki/apiserver.crt", "--client-ca-file=/etc/kubernetes/pki/ca.crt"}}}
		x.Seen.Certs = map[string][]byte{"/etc/kubernetes/pki/apiserver.crt": cert, "/tls/root.pem": []byte("CA"), "/tls/client.pem": cert}
		x.Seen.Keys = []string{"/tls/client-key.pem", "/etc/kubernetes/pki/ca.key", "/etc/kubernetes/pki/front-proxy-ca.key"}
		f.Members = append(f.Members, Member{Name: fmt.Sprint("etcd", i+1), Address: x.Internal})
	}
	f.Machines[planes-1].Seen.EtcdCAKey = "/tls/signer"
	add("w1", "10.0.0.21", false)
	f.placeMembers()
	return f
}

func etcdUnit(name, address string) Process {
	return Process{Name: "etcd", Unit: "etcd", Argv: []string{"etcd", "--data-dir", "/srv/etcd/"}, Env: []string{
		"ETCD_ADVERTISE_CLIENT_URLS=https://" + address + ":2379", "ETCD_INITIAL_ADVERTISE_PEER_URLS=https://" + address + ":2390",
		"ETCD_TRUSTED_CA_FILE=/tls/root.pem", "ETCD_CERT_FILE=/tls/" + name + ".pem", "ETCD_KEY_FILE=/tls/" + name + "-key.pem",
		"ETCD_PEER_CERT_FILE=/tls/peer.pem", "ETCD_PEER_KEY_FILE=/tls/peer-key.pem"}}
}

func worker(f Survey) *Seen { return &f.Machines[slices.Index(names(f.Machines), "w1")].Seen }

// adopted returns the parsed file and the report's text.
func adopted(t *testing.T, f Survey) (*spec.Cluster, string) {
	t.Helper()
	text, r, err := f.Make()
	if err != nil {
		t.Fatal(err)
	}
	file, _, err := spec.Parse("cluster.yaml", text)
	if err != nil {
		t.Fatal(err)
	}
	return file, r.Text()
}

func TestEtcdUnit(t *testing.T) {
	file, report := adopted(t, unitCluster(t, 2, "api.internal:6443"))
	s, a := file.Spec, file.Spec.Adopted
	paths := map[string]string{"etcdCA": "/tls/root.pem", "etcdCAKey": "/tls/signer", "etcdClient": "/tls/client.pem",
		"etcdClientKey": "/tls/client-key.pem", "etcdData": "/srv/etcd"}
	certs := map[string]string{"/tls/cp1.pem": "/tls/cp1-key.pem", "/tls/cp2.pem": "/tls/cp2-key.pem", "/tls/peer.pem": "/tls/peer-key.pem"}
	if !a.EtcdUnit || !maps.Equal(a.Paths, paths) || !maps.Equal(a.Certificates, certs) || fmt.Sprint(a.Ports) != "map[etcdPeer:2390]" ||
		len(a.Units) > 0 || s.Etcd.Topology != spec.TopologyStacked || s.Hosts[0].Has(spec.RoleEtcd) || s.Artifacts.Versions["etcd"] != "" {
		t.Errorf("%+v\n%+v", s, a)
	}
	if file.Metadata.Name != "cluster-local" || len(s.CertSANs) > 0 {
		t.Errorf("name %s, certSANs %v", file.Metadata.Name, s.CertSANs)
	}
	testenv.Contains(t, report, "cluster.local is not a DNS label", "not every API server certificate includes nowhere.internal",
		"no other member has the key of etcd's CA, /tls/signer")
	if strings.Contains(report, "healthy") {
		t.Errorf("the report doubts etcd's health:\n%s", report)
	}
}

func TestDedicatedEtcdUnit(t *testing.T) {
	f := unitCluster(t, 1, "api.internal:6443")
	seen := f.Machines[0].Seen
	seen.Hostname, seen.Addresses, seen.Processes = "Store-1", []string{"10.0.0.31"}, []Process{etcdUnit("store", "10.0.0.31")}
	f.Members = append(f.Members, Member{Name: "etcd2", Address: "10.0.0.31"})
	f.placeMembers()
	f.Machines[2].Seen = seen
	file, _ := adopted(t, f)
	store, _ := file.Host("store-1")
	if s := file.Spec; !s.Adopted.EtcdUnit || s.Etcd.Topology != spec.TopologyExternal || !s.Hosts[0].Has(spec.RoleEtcd) ||
		!slices.Equal(store.Roles, []string{spec.RoleEtcd}) || s.Adopted.Addresses["store-1"] != "10.0.0.31" {
		t.Errorf("%+v\n%+v", s, s.Adopted)
	}
}

func TestEtcdStaysExternal(t *testing.T) {
	env := func(variable string) func(*Seen) {
		return func(s *Seen) { s.Processes[0].Env = append(s.Processes[0].Env, variable) }
	}
	for why, change := range map[string]func(*Seen){
		"the member on cp2 could not be inspected (no route)": func(s *Seen) { *s = Seen{Err: errors.New("no route")} },
		"no etcd process was found on cp2":                    func(s *Seen) { s.Processes = s.Processes[1:] },
		"it runs in a container on cp2":                       func(s *Seen) { s.Processes[0].Contained = true },
		"no member has the key of /tls/root.pem":              func(s *Seen) { s.EtcdCAKey = "" },
		`its unit is "etcd" on cp1 but "kv" on cp2`:           func(s *Seen) { s.Processes[0].Unit = "kv" },
		"on cp2 it is configured by --config-file":            env("ETCD_CONFIG_FILE=/etcd.yaml"),
		"its --peer-trusted-ca-file on cp2 is not the CA":     env("ETCD_PEER_TRUSTED_CA_FILE=/tls/other.pem"),
	} {
		f := unitCluster(t, 2, "api.internal:6443")
		change(&f.Machines[1].Seen)
		file, report := adopted(t, f)
		if s := file.Spec; s.Adopted.EtcdUnit || s.Etcd.Topology != spec.TopologyExternal || len(s.Adopted.Certificates) > 0 {
			t.Errorf("%s: %+v", why, s.Adopted)
		}
		testenv.Contains(t, report, "etcd stays external: "+why)
	}
}

const (
	nginxConfig   = "stream {\n upstream api { server 10.0.0.11:6443; }\n server { listen 127.0.0.1:6443; proxy_pass api; }\n}\n"
	haproxyConfig = "frontend api\n  bind 127.0.0.1:6443\n  default_backend api\nbackend api\n  server cp1 10.0.0.11:6443 check\n"
	proxyPod      = `{"spec": {"containers": [{"image": %q, "volumeMounts": [{"name": "c", "mountPath": %q}]}],
 "volumes": [{"name": "c", "hostPath": {"path": "/srv/lb"}}]}}`
)

func withProxyPod(f Survey, image, mount, file, config string) {
	w := worker(f)
	w.Server = "https://localhost:6443"
	w.Files = map[string]string{w.ManifestDir + "/lb.yml": fmt.Sprintf(proxyPod, image, mount)}
	w.Balancers = map[string]string{"/srv/lb/a-backup.conf": config, "/srv/lb/" + file: config}
}

func TestHowNodesReachTheAPI(t *testing.T) {
	for name, c := range map[string]struct {
		planes     int
		endpoint   string
		change     func(f *Survey)
		want, says string // want is the kind, the endpoint, the proxies and their configuration
	}{
		"one node behind /etc/hosts": {1, "api.internal:6443", func(*Survey) {}, "local api.internal:6443 [] ", "/etc/hosts maps api.internal"},
		"plain kubeadm behind /etc/hosts": {1, "api.internal:6443", func(f *Survey) {
			f.API.Kubeadm = strings.Replace(f.API.Kubeadm, "\netcd:", "\n# etcd:", 1)
		}, "external api.internal:6443 [] ", "or set loadBalancer.kind: local"},
		"one node behind DNS": {1, "api.internal:6443", func(f *Survey) { worker(*f).HostsFile = "" }, "external api.internal:6443 [] ",
			"cp1 itself"},
		"another port":      {1, "api.internal:8443", func(*Survey) {}, "external api.internal:8443 [] ", "cp1 itself"},
		"three behind one":  {3, "api.internal:6443", func(*Survey) {}, "external api.internal:6443 [] ", "set loadBalancer.kind: local"},
		"three, an address": {3, "10.0.0.11:6443", func(*Survey) {}, "external 10.0.0.11:6443 [] ", "cp1 is a single point of failure"},
		"three, each its own": {3, "api.internal:6443", func(f *Survey) {
			for i := range 3 {
				f.Machines[i].Seen.HostsFile = "127.0.0.1 api.internal\n"
			}
		}, "external api.internal:6443 [] ", "points only to cp1"},
		"three, a public address": {3, "198.51.100.1:6443", func(f *Survey) { f.Machines[0].Address = "198.51.100.1" },
			"external 198.51.100.1:6443 [] ", "cp1 is a single point of failure"},
		"servers in a pod's arguments": {1, "api.internal:6443", func(f *Survey) {
			w := worker(*f)
			w.HostsFile, w.Files = "198.51.100.2 api.internal\n", map[string]string{"/etc/kubernetes/manifests/lb.yaml": `kind: Pod
spec: {containers: [{name: lb, args: [--virtual, "198.51.100.2:6443", "--real=10.0.0.11:6443"]}]}`}
		}, "external api.internal:6443 [] ", "through their own load balancer pods"},
		"nginx pod": {3, "10.0.0.11:6443", func(f *Survey) { withProxyPod(*f, "nginx:1.28", "/etc/nginx", "nginx.conf", nginxConfig) },
			"local  [w1] /srv/lb/nginx.conf", "nginx (static pod lb.yml, /srv/lb/nginx.conf) on w1"},
		"haproxy pod": {3, "api.internal:6443", func(f *Survey) {
			withProxyPod(*f, "library/haproxy:2.9", "/usr/local/etc/haproxy/", "haproxy.cfg", haproxyConfig)
		}, "local api.internal:6443 [w1] /srv/lb/haproxy.cfg", "haproxy (static pod"},
		"nginx unit, found through kube-proxy": {3, "10.0.0.11:6443", func(f *Survey) {
			f.API.KubeProxyServer = "https://127.0.0.1:6443"
			worker(*f).Processes = []Process{{Name: "nginx", Unit: "lb", Argv: []string{"nginx", "-c", "/srv/lb.conf"}}}
			worker(*f).Balancers = map[string]string{"/srv/lb.conf": nginxConfig}
		}, "local  [w1] /srv/lb.conf", "nginx (unit lb"},
		"unknown proxy": {3, "10.0.0.11:6443", func(f *Survey) {
			worker(*f).Server, worker(*f).Listeners = "https://127.0.0.1:6443", `LISTEN 0 1 127.0.0.1:6443 *:* users:(("envoy",pid=1,fd=3))`
		}, "external 10.0.0.11:6443 [] ", "envoy listens on port 6443"},
		"kube-vip": {3, "10.0.0.100:6443", func(f *Survey) {
			s := &f.Machines[1].Seen
			s.Addresses, s.Processes = append(s.Addresses, "10.0.0.100"), append(s.Processes, Process{Name: "kube-vip"})
		}, "external 10.0.0.100:6443 [] ", "a virtual IP managed by kube-vip, now on cp2"},
	} {
		t.Run(name, func(t *testing.T) {
			f := unitCluster(t, c.planes, c.endpoint)
			c.change(&f)
			file, report := adopted(t, f)
			s := file.Spec
			if got := fmt.Sprintf("%s %s %v %s", s.LoadBalancer.Kind, s.ControlPlaneEndpoint, s.Adopted.Runs["front-door"],
				s.Adopted.Paths["loadBalancer"]); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			testenv.Contains(t, report, c.says, "endpoint: "+c.endpoint)
		})
	}
}

func TestKubeletsOfNewNodes(t *testing.T) {
	const file = `kind: KubeletConfiguration
staticPodPath: "/etc/kubernetes/manifests"
address: "10.0.0.21"
containerRuntimeEndpoint : unix:///var/run/containerd/containerd.sock
authentication: {anonymous: {enabled: false}, x509: {clientCAFile: /ssl/ca.crt}}
protectKernelDefaults: True
kubeletCgroups: /system.slice/kubelet.service
kubeReservedCgroup: /kube.slice
enforceNodeAllocatable: [pods, kube-reserved]
resolvConf: "/etc/resolv.conf"
maxPods: 110
podPidsLimit: 5
clusterDNS: [10.233.0.3]
kubeReserved: {cpu: "100m", pid: "1000"}
evictionHard: {nodefs.available: 1%}
featureGates: {A: true}
noSuchField: 1
`
	config, err := kubeletconfig.Effective([]string{file, "kubeReserved: {cpu: 200m}\npodPidsLimit: 6\n"}, flagsOf(strings.Fields(
		"kubelet --pod-max-pids=7 --cluster-dns=169.254.25.10 --eviction-hard=memory.available<5% --feature-gates=B=false --node-ip=10.0.0.21")))
	if err != nil {
		t.Fatal(err)
	}
	f := unitCluster(t, 1, "api.internal:6443")
	worker(f).Kubelet = config
	worker(f).Processes = []Process{{Name: "kubelet", Argv: []string{"kubelet", "--root-dir=/k/", "--lock-file=/l"}}}
	for _, name := range []string{"w0", "w2"} {
		other := f.Machines[1]
		other.Name, other.Address, other.Internal = name, "10.0.0.2"+name[1:], "10.0.0.2"+name[1:]
		f.Machines = slices.Insert(f.Machines, 1, other)
	}
	f.Machines[1].Seen.Kubelet = maps.Clone(config)
	f.Machines[1].Seen.Kubelet["maxPods"] = 20.0
	f.Machines[1].Seen.Processes = []Process{{Name: "kubelet", Argv: []string{"kubelet"}}}
	cluster, report := adopted(t, f)
	var got, want map[string]any
	text, _ := yaml.Marshal(cluster.Spec.KubeletConfiguration)
	if err := errors.Join(yaml.Unmarshal(text, &got), yaml.Unmarshal([]byte(`{protectKernelDefaults: true, podPidsLimit: 7,
clusterDNS: [169.254.25.10], kubeReserved: {cpu: 200m, pid: "1000"}, evictionHard: {memory.available: 5%},
featureGates: {A: true, B: false}}`), &want)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v\n%s", err, text)
	}
	if dns, _ := cluster.Spec.PodDNS(); dns != "169.254.25.10" {
		t.Errorf("pods query %s", dns)
	}
	testenv.Contains(t, report, "w2: the kubelet differs from that of w0 in maxPods",
		"enforceNodeAllocatable, kubeReservedCgroup, noSuchField",
		"spec.kubeletConfiguration: --lock-file\n", "the kubelet's root directory is /var/lib/kubelet on w2")
	if root := cluster.Spec.Adopted.Paths["kubeletRoot"]; root != "/k" {
		t.Errorf("new kubelets get the root directory %q", root)
	}

	f.Machines[1].Seen.Processes, f.Machines[2].Seen.Processes = nil, nil
	if cluster, _ = adopted(t, f); cluster.Spec.Adopted.Paths["kubeletRoot"] != "/k" {
		t.Errorf("with two of three kubelets stopped, the paths are %v", cluster.Spec.Adopted.Paths)
	}
}
