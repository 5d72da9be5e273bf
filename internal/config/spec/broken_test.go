package spec

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/goldentest"
	"quorate.dev/quorate/internal/util/testenv"
)

var golden = goldentest.Check

// Each file in testdata/broken produces exactly the errors in its golden file.
func TestBroken(t *testing.T) {
	files, err := filepath.Glob("testdata/broken/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatal("no broken files", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			data := testenv.ReadFile(t, file)
			for range 3 { // the output is deterministic
				c, _, err := Parse("cluster.yaml", data)
				if err == nil || c != nil {
					t.Fatalf("got %v, %v; want an error", c, err)
				}
				golden(t, strings.TrimSuffix(file, ".yaml")+".txt", err.Error()+"\n")
			}
		})
	}
}

const good = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.prod.internal:8443
  hosts:
    - {name: cp1, address: 10.0.0.11, roles: [control-plane]}
`

// Each case changes a valid file, which must stay valid or fail with the given message.
func TestSingleMistakes(t *testing.T) {
	for _, test := range []struct{ old, new, want string }{
		{"", "", ""},
		{"8443", "443", ""},
		{"8443", "0", "0 is not a port"},
		{"8443", "65536", "65536 is not a port"},
		{"8443", "8081", "port 8081 is used by the load balancer's status page"},
		{"8443", "30443", "port 30443 is inside nodePortRange 30000-32767"},
		{"api.prod.internal:8443", "cp1:8443", "cp1 is already the name of a machine"},
		{"api.prod.internal:8443", "API_x:8443", "API_x is not a name"},
		{"  controlPlaneEndpoint: api.prod.internal:8443\n", "  loadBalancer: {kind: none}\n", ""},
		{"  controlPlaneEndpoint: api.prod.internal:8443\n", "", "or loadBalancer: {kind: none} for a single control plane"},
		{"  hosts", "  loadBalancer: {kind: none}\n  hosts", "nothing would route from the endpoint api.prod.internal:8443"},
		{"v1.36.3", "v1.36.3-rc.1", "v1.36.3-rc.1 is not a full version"},
		{"v1.36.3", "v1.99.0", "expected a version from 1.33 to 1.3"},
		{"  hosts", "  network: {cni: none}\n  hosts", ""},
		{"  hosts", "  network: {cni: ./flannel.yml}\n  hosts", ""},
		{"  hosts", "  network: {podCIDR: 10.244.0.0/24}\n  hosts", ""},
		{"  hosts", "  network: {podCIDR: 10.244.0.0/25}\n  hosts", "/24 does not fit into podCIDR 10.244.0.0/25"},
		{"  hosts", "  network: {podCIDR: 10.244.0.0/24, nodeCIDRMaskSize: 30}\n  hosts", "/30 is not a usable size"},
		{"  hosts", "  etcd:\n  hosts", ""},
		{"[control-plane]}", "[control-plane]}\n    - {name: w, address: 10.0.0.12, roles: [worker], ssh: {jump: bastion}}", ""},
		{"[control-plane]}", "[control-plane]}\n    - {name: e, address: 10.0.0.12, roles: [etcd]}", "set the topology to external"},
		{"roles", `labels: {example.com/rack: r1, "node-role.kubernetes.io/db": ""}, taints: [{key: gpu, effect: NoExecute}], roles`, ""},
		{"roles", "labels: {-rack: r1}, roles", "spec.hosts[0].labels.-rack: -rack is not valid"},
		{"roles", "labels: {rack: r 1}, roles", `"r 1" is not valid`},
		{"roles", "labels: {kubernetes.io/hostname: x}, roles", "this label is reserved: it comes from the host's name"},
		{"roles", "taints: [{key: gpu, effect: Never}], roles", "spec.hosts[0].taints[0].effect: unknown effect Never"},
		{"roles", "taints: [{key: gpu}], roles", "effect"},
		{"roles", "taints: [{key: a b, effect: NoSchedule}], roles", `spec.hosts[0].taints[0].key: "a b" is not valid`},
		{"roles", "taints: [{key: g, effect: NoSchedule, value: x!}], roles", "spec.hosts[0].taints[0].value: x! is not valid"},
		{"roles", "taints: [{key: g, effect: NoSchedule}, {key: g, value: b, effect: NoSchedule}], roles", "given twice with this effect"},
		{"roles", "taints: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}], roles", "is reserved"},
		{"[control-plane]}", "[control-plane]}\n    - {name: e, address: 10.0.0.12, roles: [etcd], labels: {a: b}}", "hosts are nodes"},
		{"address: 10.0.0.11", "address: cp1.example, internalAddress: 10.0.0.11", ""},
		{"address: 10.0.0.11", "address: 10.0.0.11, internalAddress: 0.0.0.0", "other hosts cannot reach this host at 0.0.0.0"},
	} {
		_, _, err := Parse("cluster.yaml", []byte(strings.Replace(good, test.old, test.new, 1)))
		expectError(t, test.new, err, test.want)
	}
}

func TestWarnsOfEvenNumbers(t *testing.T) {
	for n, want := range map[int]string{
		1: "", 3: "", 5: "",
		2: "a 2-member etcd cluster needs both members: losing either stops the cluster, so it tolerates no more failures than 1 member; " +
			"expected 1 or 3",
		4: "4 etcd members tolerate 1 failure, the same as 3, and need 3 of 4 for quorum; expected 3 or 5",
		6: "6 etcd members tolerate 2 failures, the same as 5, and need 4 of 6 for quorum; expected 5 or 7",
	} {
		r := newReport("")
		warnEven(r, n)
		if want == "" && len(r.warnings) == 0 {
			continue
		}
		if len(r.warnings) != 1 || r.warnings[0].String() != "spec.hosts: "+want {
			t.Errorf("%d: %v", n, r.warnings)
		}
	}
}

// Load also checks the files that the cluster file refers to.
func TestLoadChecksFiles(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "cluster.yaml")
	text := strings.Replace(good, "  hosts:", "  ssh: {keyFile: key, passwordFile: .}\n  network: {cni: flannel.yaml}\n  hosts:", 1)
	testenv.WriteFile(t, file, text, 0o600)
	_, _, err := Load(file)
	if err == nil {
		t.Fatal("no error")
	}
	golden(t, "testdata/files.txt", strings.ReplaceAll(err.Error(), dir, "DIR")+"\n")
	for _, name := range []string{"key", "flannel.yaml"} {
		testenv.WriteFile(t, filepath.Join(dir, name), "", 0o600)
	}
	text = strings.Replace(text, ", passwordFile: .", "", 1)
	testenv.WriteFile(t, file, text, 0o600)
	if c, _, err := Load(file); err != nil || c.Spec.SSH.KeyFile != filepath.Join(dir, "key") {
		t.Fatal(c, err)
	}
	if _, _, err := Load(filepath.Join(dir, "no.yaml")); err == nil || !strings.Contains(err.Error(), "quorate init") {
		t.Fatal(err)
	}
}

func TestWarnsOfOldCalicoWithNFTables(t *testing.T) {
	for network, want := range map[string]int{"cni: calico@v3.31.3": 1, "cni: calico@3.32.0": 1, "cni: calico@v3.32.1": 0,
		"cni: calico@v3.31.3, proxyMode: iptables": 0, "cni: flannel@v0.28.4": 0} {
		_, warnings, err := Parse("cluster.yaml", []byte(strings.Replace(good, "  hosts", "  network: {"+network+"}\n  hosts", 1)))
		if err != nil || len(warnings) != want || want > 0 && !strings.Contains(warnings[0].String(), "proxyMode: iptables") {
			t.Errorf("%s: %v %v", network, warnings, err)
		}
	}
}
