package kubeadm

import (
	"slices"
	"testing"
)

func TestRead(t *testing.T) {
	for name, text := range map[string]string{
		"v1beta3": "apiVersion: kubeadm.k8s.io/v1beta3\nkubernetesVersion: v1.35.4\napiServer: {extraArgs: {b: \"2\", a: \"1\"}}\n",
		"v1beta4": "apiVersion: kubeadm.k8s.io/v1beta4\nkubernetesVersion: v1.36.3\n" +
			"apiServer: {extraArgs: [{name: a, value: \"1\"}, {name: b, value: \"2\"}]}\nnew: {field: 1}\n",
	} {
		f, err := Read([]byte(text))
		if err != nil || !slices.Equal(f.APIServer.ExtraArgs, StoredArgs{{"a", "1"}, {"b", "2"}}) {
			t.Errorf("%s: %+v, %v", name, f.APIServer.ExtraArgs, err)
		}
	}
	if _, err := Read([]byte("kind: ClusterConfiguration\n")); err == nil {
		t.Error("a configuration without version was taken")
	}
}

// Edits appear in the document, and everything else is preserved.
func TestDocument(t *testing.T) {
	const text = "apiVersion: kubeadm.k8s.io/v1beta4\n# of the platform team\nkubernetesVersion: v1.36.3\n" +
		"apiServer:\n  certSANs:\n    - a\ndns: {}\netcd:\n  local:\n    dataDir: /d\n"
	d, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if same, err := d.Text(); err != nil || string(same) != text {
		t.Errorf("nothing was set, and it became\n%s", same)
	}
	d.AddSANs("a", "b")
	for _, values := range [][]string{{"x", "z"}, {}, {"y"}} {
		if err := d.SetFlag("etcd", "initial-cluster", values...); err != nil {
			t.Fatal(err)
		}
	}
	got, err := d.Text()
	want := "apiVersion: kubeadm.k8s.io/v1beta4\n# of the platform team\nkubernetesVersion: v1.36.3\n" +
		"apiServer:\n  certSANs:\n    - a\n    - \"b\"\ndns: {}\netcd:\n  local:\n    dataDir: /d\n" +
		"    extraArgs:\n      - name: initial-cluster\n        value: \"y\"\n"
	if err != nil || string(got) != want {
		t.Errorf("%v\n%s", err, got)
	}
	if f, err := Read(got); err != nil || len(f.Etcd.Local.ExtraArgs) != 1 || f.Etcd.Local.ExtraArgs[0].Value != "y" {
		t.Errorf("%v %+v", err, f.Etcd.Local)
	}
	next, err := Parse([]byte("apiVersion: kubeadm.k8s.io/v1\nkubernetesVersion: v1.37.0\n" +
		"etcd: {local: {extraArgs: [{name: a, value: b}]}}\n"))
	if err == nil {
		err = next.SetFlag("etcd", "initial-cluster", "x", "y")
	}
	if err != nil {
		t.Fatal(err)
	}
	got, _ = next.Text()
	if f, err := Read(got); err != nil || len(f.Etcd.Local.ExtraArgs) != 3 || f.Etcd.Local.ExtraArgs[0].Name != "a" {
		t.Errorf("%v\n%s", err, got)
	}
	old, err := Parse([]byte("apiVersion: kubeadm.k8s.io/v1beta3\nkubernetesVersion: v1.35.4\netcd: {local: {}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	for _, values := range [][]string{{"x"}, {}, {"z"}} {
		if err := old.SetFlag("etcd", "initial-cluster", values...); err != nil {
			t.Fatal(err)
		}
	}
	if err := old.SetFlag("etcd", "initial-cluster", "a", "b"); err == nil {
		t.Error("a map took a flag twice")
	}
	got, _ = old.Text()
	if f, err := Read(got); err != nil || len(f.Etcd.Local.ExtraArgs) != 1 || f.Etcd.Local.ExtraArgs[0].Value != "z" {
		t.Errorf("%v\n%s", err, got)
	}
}

// Volumes that the control plane only reads are copied. Writable ones are created by the kubelet or by the user.
func TestVolumes(t *testing.T) {
	cc, err := Read([]byte(`kubernetesVersion: v1.36.3
certificatesDir: /etc/k8s/pki
apiServer:
  extraArgs:
    - {name: encryption-provider-config, value: /etc/k8s/pki/encryption.yaml}
    - {name: client-ca-file, value: /etc/k8s/pki/ca.crt}
    - {name: audit-policy-file, value: /etc/audit.yaml}
    - {name: audit-log-path, value: /log/audit.log}
  extraVolumes:
    - {name: a, hostPath: /etc/audit.yaml, mountPath: /a, readOnly: true, pathType: File}
    - {name: b, hostPath: /var/log/audit, mountPath: /b, pathType: DirectoryOrCreate}
    - {name: log, hostPath: /srv/log, mountPath: /log}
    - {name: c, hostPath: /srv/hooks, mountPath: /c}
    - {name: d, hostPath: /etc/extra, mountPath: /d, readOnly: true, pathType: DirectoryOrCreate}
scheduler:
  extraVolumes:
    - {name: e, hostPath: /etc/audit.yaml, mountPath: /e, readOnly: true}
`))
	if err != nil {
		t.Fatal(err)
	}
	bring, have := cc.Volumes()
	if !slices.Equal(bring, []string{"/etc/audit.yaml", "/etc/extra"}) || !slices.Equal(have, []string{"/srv/hooks", "/srv/log"}) ||
		cc.AuditLogVolume() != "/srv/log" {
		t.Errorf("brought %v, must be there %v", bring, have)
	}
	if beside := cc.InCertificatesDir(); !slices.Equal(beside, []string{"/etc/k8s/pki/encryption.yaml"}) {
		t.Errorf("beside the certificates: %v", beside)
	}
}
