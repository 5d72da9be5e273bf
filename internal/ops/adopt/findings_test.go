package adopt

import (
	"errors"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestEtcdHealthEndpoint(t *testing.T) {
	for urls, reachable := range map[string]bool{
		"http://127.0.0.1:2381": true, "http://0.0.0.0:2381": true, "http://[::]:2381": true, "http://:2381": true,
		"http://localhost:2381": true, "http://10.0.0.11:9100,http://127.0.0.1:9100": true,
		"": false, "https://0.0.0.0:2381": false, "http://10.0.0.11:2381": false, "http://[::1]:2381": false,
		"https://10.0.0.11:9100,http://127.0.0.1:2381": false, // the file records the first URL's port
	} {
		f := lone(t)
		etcd := &f.Machines[0].Seen.Processes[1]
		etcd.Argv = append(etcd.Argv, "--listen-metrics-urls="+urls)
		if text := summary(t, f); strings.Contains(text, "no health endpoint") == reachable {
			t.Errorf("%q:\n%s", urls, text)
		}
	}
}

func TestExternalEtcdSaysWhatToCopy(t *testing.T) {
	f := unitCluster(t, 3, "api.internal:6443")
	f.Machines[2].Seen.EtcdCAKey = ""
	f.Machines[0].Seen.Certs["/tls/root.pem"] = certificate(t, nil)
	testenv.Contains(t, summary(t, f), "no member has the key of /tls/root.pem (CN=kube-apiserver)", "copy that CA's key",
		"to /tls on a member")

	delete(f.Machines[0].Seen.Certs, "/tls/client.pem")
	f.Machines[1].Seen.Certs, f.Machines[1].Seen.Keys, f.Machines[2].Seen.Certs, f.Machines[2].Seen.Keys = nil, nil, nil, nil
	testenv.Contains(t, summary(t, f), "etcd stays external: files that",
		"missing: /tls/client.pem on cp1; /tls/root.pem, /tls/client.pem, /tls/client-key.pem on cp2, cp3\n",
		"copy them from a control plane node")
}

// The file has what runs, even if kubeadm's configuration and the flags suggest something else.
func TestManifestsDifferFromKubeadm(t *testing.T) {
	f := lone(t)
	seen := &f.Machines[0].Seen
	seen.Processes[0].Argv = append(seen.Processes[0].Argv, "--service-cluster-ip-range=10.96.0.0/16")
	seen.Files["/etc/kubernetes/manifests/etcd.yaml"] = `spec:
  containers: [{image: "etcd:3.6.8-0", volumeMounts: [{name: etcd-data, mountPath: /data/etcd}]}]
  volumes: [{name: etcd-data, hostPath: {path: /srv/restored}}]`
	if got := seen.etcdDir("data-dir"); got != "/srv/restored" {
		t.Errorf("etcd's data is in %s", got)
	}
	testenv.Contains(t, summary(t, f), `--service-cluster-ip-range=10.96.0.0/16, but kubeadm's configuration has "10.96.0.0/12"`)
}

func TestLeftovers(t *testing.T) {
	f := lone(t)
	seen := &f.Machines[0].Seen
	seen.Processes[1].Argv = append(seen.Processes[1].Argv, "--force-new-cluster")
	seen.Files["/etc/kubernetes/manifests/etcd.yaml.bak"] = "metadata: {name: etcd, namespace: kube-system}"
	f.Members = []Member{{Name: "cp1", Address: "10.0.0.11", Version: "3.5.9"}}
	f.API.Kubeadm, f.API.PublishedServer = f.API.Kubeadm+"controlPlaneEndpoint: k8s.example.com\n", "https://10.0.0.11:6443"
	f.Machines = append(f.Machines, Machine{Name: "pending", Node: &Node{Name: "pending"}, Seen: Seen{Err: errors.New("no address")}})
	testenv.Contains(t, summary(t, f), "etcd runs with --force-new-cluster=true", "etcd.yaml.bak is a second manifest",
		"cluster-info has the server https://10.0.0.11:6443", "its Node has no IP address")
}

func TestMembersWithNames(t *testing.T) {
	f := Survey{Members: []Member{{Name: "Etcd_1", Address: "etcd1.example.com", Resolved: "10.0.0.31"}}}
	if f.placeMembers(); len(f.Machines) != 1 || f.Machines[0].Name != "etcd-1" || f.Machines[0].Address != "10.0.0.31" {
		t.Errorf("%+v", f.Machines)
	}
}

func TestVersionSuffix(t *testing.T) {
	f := lone(t)
	files, api := f.Machines[0].Seen.Files, "/etc/kubernetes/manifests/kube-apiserver.yaml"
	files[api] = strings.Replace(files[api], "v1.36.3", "v1.36.3-eks-1-36-8", 1)
	if file, _ := adopted(t, f); file.Spec.Kubernetes.Version != "v1.36.3" {
		t.Errorf("the version is %s", file.Spec.Kubernetes.Version)
	}
}
