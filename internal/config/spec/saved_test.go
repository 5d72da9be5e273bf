package spec

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"quorate.dev/quorate/internal/config/release"
)

// plainFile is the cluster file that these tests write in different ways.
const plainFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata:
  name: shop
spec:
  kubernetes:
    version: v1.36.3
  controlPlaneEndpoint: api.shop.internal:8443
  network: {nodeCIDRMaskSize: 25}
  addons: {metricsServer: true}
  components: {kubelet: {extraArgs: {v: "2"}}}
  hosts:
    - name: m1
      address: 10.7.0.1
      roles: [control-plane]
      labels: {rack: "12"}
    - name: n1
      address: 10.7.0.2
      roles: [worker]
      labels: {rack: "12"}
`

func asUTF16(s string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(s)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

// Files as Windows, editors, browsers, chat clients and people write them parse to the same cluster as plainFile.
func TestReadsWhatIsMeant(t *testing.T) {
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(plainFile) }
	const rack = "labels: {rack: \"12\"}\n"
	want := mustParse(t, "cluster.yaml", []byte(plainFile))
	for name, text := range map[string]string{
		"UTF-16":                   asUTF16("\ufeff"+plainFile, binary.LittleEndian),
		"UTF-16, big-endian":       asUTF16("\ufeff"+plainFile, binary.BigEndian),
		"UTF-16 without its mark":  asUTF16(plainFile, binary.LittleEndian),
		"UTF-8 with a mark":        "\ufeff" + plainFile,
		"CRLF":                     with("\n", "\r\n"),
		"CR":                       with("\n", "\r"),
		"non-breaking spaces":      with("  ", "\u00a0\u00a0", ": ", ":\u00a0"),
		"zero-width spaces":        with("m1", "m1\u200b", "shop\n", "\u200bshop\n"),
		"between fences":           "\n```yaml\n" + plainFile + "```\n",
		"between fences, CRLF":     strings.ReplaceAll("```\n"+plainFile+"```", "\n", "\r\n"),
		"a document's end":         "---\n" + plainFile + "...\n",
		"an empty document behind": plainFile + "---\n",
		"a comment as a document":  "---\n# ours\n---\n" + plainFile + "---\n# end\n",
		"typographic quotes":       with("shop\n", "“shop”\n", "n1", "‘n1’", "v1.36.3", "„v1.36.3“", "\"2\"", "”2”"),
		"a version without its v":  with("v1.36.3", "1.36.3"),
		"a version in quotes":      with("v1.36.3", `"1.36.3"`),
		"numbers as texts":         with("25", `"25"`, `"2"`, "2", `"12"`, "12"),
		"a number with a zero":     with("25", "025"),
		"switches of older YAML":   with("true", "Yes"),
		"a list of one as a word":  with("[control-plane]", "control-plane", "[worker]", "worker"),
		"an anchor":                with(rack+"    -", "labels: &l {rack: 12}\n    -", rack, "labels: *l\n"),
		"a merge key":              with("- name: m1", "- &m\n      name: m1", "- name: n1", "- <<: *m\n      name: n1"),
		"a merge key with a list":  with(rack+"    -", "labels: &l {rack: 12}\n    -", rack, "labels: {<<: [*l, {rack: 13}]}\n"),
		"a merge key that adds all": with("- name: n1", "- <<: {labels: {rack: 12}, name: no}\n      name: n1",
			"[worker]\n      "+rack, "[worker]\n"),
	} {
		got, _, err := Parse("cluster.yaml", []byte(text))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v\n%+v", name, err, got)
		}
	}
}

// A syntax error reports its cause, its line and the fix.
func TestNamesTheCause(t *testing.T) {
	for _, test := range []struct{ old, new, want string }{
		{"    version", "\tversion", "cluster.yaml:7: not YAML: the line is indented with a tab; indent it with spaces"},
		{"kind", "```\nkind", "cluster.yaml:2: not YAML: the line is a Markdown code fence; keep only the text between the fences"},
		{"- name: m1", "– name: m1", "cluster.yaml:13: not YAML: the line looks like a list item but does not begin with a hyphen"},
		{"name: shop", "name: “shop: 1”", "cluster.yaml:4: not YAML: the line has typographic quotes; write \" instead"},
		{"address: 10.7.0.2", "address:10.7.0.2", "cluster.yaml:18: not YAML: there is no space after the colon; add one: key: value"},
		{"[worker]", "[worker", "cluster.yaml:19: not YAML: did not find expected ',' or ']'"},
		{"      roles: [worker]", "     roles: [worker]", "cluster.yaml:19: not YAML: did not find expected '-' indicator"},
		{"name: shop", "name: *shop", "cluster.yaml:4: not YAML: unknown anchor 'shop' referenced"},
		{`labels: {rack: "12"}`, "labels: {<<: 12}", "cluster.yaml:16:16: spec.hosts[0].labels[<<]: the value of << is not a mapping"},
		{`labels: {rack: "12"}`, "labels: &l {rack: *l}", "cluster.yaml:16:25: the alias *l refers to a value that contains it; " +
			"write the value out"},
		{"v1.36.3", "1.36", "cluster.yaml:7:5: spec.kubernetes.version: 1.36 is not a full version; write v1.36."},
		{"v1.36.3", `"1.36"`, "1.36 is not a full version; write v1.36."},
		{"v1.36.3", "v1.35", "v1.35 is not a full version; write v1.35."},
		{"v1.36.3", "v1.36.2+k0s.0", "v1.36.2+k0s.0 is not a full version; write v1.36.2"},
		{"v1.36.3", "1.10", "1.10 is not a version that quorate supports; expected a version from 1.14"},
		{"v1.36.3", "latest", "latest is not a version; write " + release.Default},
		{"10.7.0.1", "10.7.0.1/24", "cluster.yaml:14:7: spec.hosts[0].address: 10.7.0.1/24 is not an IP address; write 10.7.0.1"},
		{"10.7.0.1", "root@10.7.0.1:22", "write 10.7.0.1"},
		{"10.7.0.1", "10.7.0.300", "10.7.0.300 is not an IP address; expected an IP address such as 10.0.0.11 or fd00::11"},
		{"m1", "M1.Shop", "M1.Shop is not a valid node name; write m1.shop"},
		{"name: shop", "name: My Shop", "write my-shop"},
		{"api.shop.internal:8443", "https://API.shop.internal:8443/", "write api.shop.internal:8443"},
		{"api.shop.internal:8443", "API.shop.internal:8443", "write api.shop.internal:8443"},
		{"[control-plane]", "[master]", "cluster.yaml:15:15: spec.hosts[0].roles[0]: unknown role master; write control-plane"},
		{"[control-plane]", "[ControlPlane]", "write control-plane"},
		{"[worker]", "[node]", "unknown role node; write worker"},
		{"[worker]", "[mailserver]", "unknown role mailserver; expected control-plane, worker, etcd or load-balancer"},
		{"      address: 10.7.0.1", "      ip: 10.7.0.1", "spec.hosts[0].ip: unknown key; did you mean address?"},
		{"      address: 10.7.0.1", "      address: 10.7.0.1\n      ssh: {identity_file: x}",
			"identity_file: unknown key; did you mean keyFile?"},
		{"      address: 10.7.0.1", "      ssh: {host: 10.7.0.1}", "unknown key; it is called address and belongs under spec.hosts[]"},
		{"      address: 10.7.0.1", "      address: 10.7.0.1\n      bastion: x", "it is called jump and belongs under spec.hosts[].ssh"},
		{"      address: 10.7.0.1", "      ssh: {address: 10.7.0.1}", "spec.hosts[0].ssh.address: unknown key; it belongs under spec.hosts[]"},
	} {
		_, _, err := Parse("cluster.yaml", []byte(strings.Replace(plainFile, test.old, test.new, 1)))
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q:\ngot  %v\nwant %s", test.new, err, test.want)
		}
	}
}

// A few lines of YAML aliases can expand to more than fits in memory.
func TestAliasesAreBounded(t *testing.T) {
	var b strings.Builder
	b.WriteString(plainFile + "  kubeletConfiguration:\n    a0: &a0 [x, x, x, x, x, x, x, x, x]\n")
	for i := range 30 {
		fmt.Fprintf(&b, "    a%d: &a%d [%s]\n", i+1, i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
	}
	begun := time.Now()
	_, _, err := Parse("cluster.yaml", []byte(b.String()))
	if err == nil || !strings.Contains(err.Error(), "with its aliases expanded, the file exceeds the limit of") {
		t.Error(err)
	}
	t.Log("refused within", time.Since(begun))
}

// Another tool's configuration file is identified in one line, with the command to run next.
func TestKnowsOtherToolsFiles(t *testing.T) {
	const adopt = "quorate adopt --host"
	for _, test := range []struct{ text, is, next string }{
		{"apiVersion: k0sctl.k0sproject.io/v1beta1\nkind: Cluster\nspec: {hosts: [{role: controller}]}\n", "k0sctl", "quorate init"},
		{"apiVersion: kubekey.kubesphere.io/v1alpha2\nkind: Cluster\n", "KubeKey", adopt},
		{"apiVersion: kubeone.k8c.io/v1beta2\nkind: KubeOneCluster\n", "KubeOne", adopt},
		{"apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n---\napiVersion: kubeadm.k8s.io/v1beta4\n", "kubeadm", adopt},
		{"version: v1alpha1\nmachine: {type: controlplane}\ncluster: {}\n", "Talos", "quorate init"},
		{"cluster_name: a\nnodes:\n- address: 10.7.0.1\n  role: [controlplane]\n", "RKE", "quorate init"},
		{"token: x\ntls-san: [a]\n", "K3s or RKE2", "quorate init"},
		{"apiVersion: kops.k8s.io/v1alpha2\nkind: Cluster\n", "kops", "quorate init"},
		{"all:\n  children: {kube_control_plane: {hosts: {n1: }}}\n", "Kubespray", adopt},
		{"# ours\n\n[kube_control_plane]\nn1 ansible_host=10.7.0.1\n", "Kubespray", adopt},
		{"n1 ansible_host=10.7.0.1 ip=10.7.0.1\n\n[etcd]\nn1\n", "Kubespray", adopt},
		{`[{"hostname": "n1", "ip": "10.7.0.1"}]`, "k3sup", "quorate init"},
		{"apiVersion: v1\nkind: Config\nclusters: []\n", "a kubeconfig", adopt},
		{"apiVersion: apps/v1\nkind: Deployment\n", "of kind Deployment", "quorate init"},
	} {
		_, _, err := Parse("x.yaml", []byte(test.text))
		message := fmt.Sprint(err)
		if strings.Contains(message, "\n") || !strings.Contains(message, test.is) || !strings.Contains(message, test.next) {
			t.Errorf("%s: %s", test.is, message)
		}
	}
}
