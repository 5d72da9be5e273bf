package files

import (
	"archive/tar"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

const apiServerPod = `apiVersion: v1
kind: Pod
spec:
  containers:
  - command: [kube-apiserver, --encryption-provider-config=/in/enc/enc.yaml, --audit-policy-file=/in/audit/policy.yaml,
      --audit-log-path=/in/audit/audit.log, --profiling]
    volumeMounts:
    - {name: enc, mountPath: /in/enc, readOnly: true}
    - {name: audit, mountPath: /in/audit}
    - {name: certs, mountPath: /etc/ssl/certs, readOnly: true}
  volumes:
  - {name: enc, hostPath: {path: ROOT/enc}}
  - {name: audit, hostPath: {path: ROOT/audit}}
  - {name: certs, hostPath: {path: /etc/ssl/certs}}
`

const kmsConfig = "resources:\n- providers:\n  - kms: {name: vault}\n  - identity: {}\n"

// testHost writes the files of a control plane node below a directory, with a systemctl that knows one unit.
func testHost(t *testing.T) (string, layout.Layout) {
	dir, err := os.MkdirTemp("/var/tmp", "quorate-files-") // files in /tmp never count as configuration
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	for name, text := range map[string]string{
		"manifests/kube-apiserver.yaml": apiServerPod, "enc/enc.yaml": kmsConfig, "enc/large": strings.Repeat("x", 1<<20+1),
		"audit/policy.yaml": "rules: []", "audit/audit.log": "log", "data/member/db": "data", "ssl/member.pem": "certificate",
		"etcd.service": "[Service]\nEnvironmentFile=ROOT/etcd.env\nExecStart=/usr/local/bin/etcd\n",
		"etcd.env":     "ETCD_DATA_DIR=ROOT/data\nETCD_CERT_FILE=ROOT/ssl/member.pem\n",
		"bin/systemctl": "#!/bin/sh\ncase $* in *etcd.service) echo FragmentPath=ROOT/etcd.service; echo UnitFileState=enabled\n" +
			"echo 'EnvironmentFiles=ROOT/etcd.env (ignore_errors=no)';; esac\n",
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
			t.Fatal(err)
		}
		testenv.WriteFile(t, file, strings.ReplaceAll(text, "ROOT", dir), 0o700)
	}
	t.Setenv("PATH", dir+"/bin:"+os.Getenv("PATH"))
	at := layout.Kubeadm().With(map[string]string{"manifests": dir + "/manifests", "pki": dir + "/pki"}, nil, nil)
	at.Containerd, at.CNI.Conf, at.Own.Crictl, at.Kubelet.Patches, at.PKI.Unencrypted = layout.Containerd{}, "", "", "", true
	return dir, at
}

func TestStoppedManifestIsSavedInItsPlace(t *testing.T) {
	dir, at := testHost(t)
	at.Own.Stopped = dir + "/stopped"
	keys := pkitest.Keys(t)
	read := func() string {
		return testenv.Must(Collect(keys, at, testenv.Must(ReadHost(t.Context(), host.Local("cp1"), at))).Digest())
	}
	running, manifest := read(), dir+"/manifests/kube-apiserver.yaml"
	testenv.Check(t, os.Mkdir(at.Own.Stopped, 0o700), os.Rename(manifest, dir+"/kept.yaml"),
		os.Symlink(dir+"/kept.yaml", at.Own.Stopped+"/kube-apiserver.yaml"))
	if read() != running {
		t.Error("the bundle changes while the pod is stopped")
	}
	testenv.Check(t, os.Rename(dir+"/kept.yaml", manifest))
	testenv.WriteFile(t, dir+"/kept.yaml", "an earlier manifest", 0o600)
	if read() != running {
		t.Error("the bundle changes because of a link that was left behind")
	}
}

func TestBundleHasWhatFlagsAndVolumesName(t *testing.T) {
	dir, at := testHost(t)
	h, err := ReadHost(t.Context(), host.Local("cp1"), at)
	if err != nil {
		t.Fatal(err)
	}
	keys := pkitest.Keys(t)
	keys.Encryption = nil
	saved := Collect(keys, at, h)
	saved.ClusterFile, saved.Attachments = []byte("kind: Cluster"), map[string][]byte{"patches/etcd.yaml": []byte("patch")}
	text, err := saved.Tar(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	b, err := Read(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for p := range b.Hosts[0].Files {
		names = append(names, strings.TrimPrefix(p, dir+"/"))
	}
	want := []string{"audit/policy.yaml", "enc/enc.yaml", "etcd.env", "etcd.service", "manifests/kube-apiserver.yaml", "ssl/member.pem"}
	if slices.Sort(names); !slices.Equal(names, want) {
		t.Errorf("saved %q, want %q", names, want)
	}
	if got := b.Hosts[0]; !reflect.DeepEqual(got.Files, h.Files) || got.Dirs[dir+"/data"].Mode != 0o750 ||
		!slices.Contains(got.APIServer, "--profiling") || got.Unit(at.Service(model.Etcd)).Enabled != "enabled" {
		t.Errorf("read back %+v", got)
	}
	if back, err := b.Shared(at.PKI); err != nil || back.Digest() != keys.Digest() || back.ID != keys.ClusterID() {
		t.Errorf("keys: %v, %v", back, err)
	}
	if string(b.Encryption(at.PKI)) != kmsConfig || string(b.ClusterFile) != "kind: Cluster" || len(b.Attachments["patches/etcd.yaml"]) == 0 {
		t.Errorf("encryption %q, cluster file %q, attachments %q", b.Encryption(at.PKI), b.ClusterFile, b.Attachments)
	}
	if len(b.Missing) != 2 || !strings.Contains(b.Missing[0], `"vault"`) || !strings.Contains(b.Missing[1], "enc/large") {
		t.Errorf("missing: %q", b.Missing)
	}
	if got := b.Hosts[0].Select(h.Needs["kube-apiserver"]); len(got.Files) != 2 || got.Dirs[dir+"/audit"].Mode == 0 {
		t.Errorf("the API server needs %v", got)
	}

	// Extracted on a new host, only the keys are in their places.
	list := exec.Command("tar", "-tf", "-")
	list.Stdin = bytes.NewReader(text)
	out := testenv.Output(t, list)
	for _, name := range strings.Fields(string(out)) {
		if p := "/" + name; !below(p, prefix) && !slices.Contains(pki.SharedPaths(at.PKI), p) {
			t.Errorf("tar would create %s", p)
		}
	}
}

func archive(t *testing.T, headers ...tar.Header) []byte {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, h := range headers {
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
	}
	w.Close() // fails if a header announces data
	return out.Bytes()
}

func TestReadAcceptsAnArchiveOfKeysAlone(t *testing.T) {
	keys := pkitest.Keys(t)
	at := layout.Systemd()
	text, err := Tree{Files: Collect(keys, at).Keys}.tar(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	b, err := Read(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	back, err := b.Shared(at.PKI)
	if err != nil || back.Digest() != keys.Digest() || !bytes.Equal(b.CACert(), keys.CA.Cert) || b.Keys[at.PKI.CA.Key].Mode != 0o600 {
		t.Errorf("%v, %v", back, err)
	}
}

func TestUnusualOwners(t *testing.T) {
	for owner, want := range map[string][2]string{"etcd:domain users": {"etcd:513", "etcd:root"}, `CORP\jdoe:kube`: {"1001:kube", "root:kube"},
		"UNKNOWN:UNKNOWN": {"1001:513", "root:root"}, "jdoe@corp:root": {"1001:root", "root:root"}, "-o:root": {"1001:root", "root:root"}} {
		if f, err := parseMode("/a", "600 1001:513 "+owner); err != nil || f.Owner != want[0] {
			t.Errorf("%s on a host: %q, %v", owner, f.Owner, err)
		}
		user, group, _ := strings.Cut(owner, ":")
		b, err := Read(bytes.NewReader(archive(t, tar.Header{Name: "a", Uname: user, Gname: group})))
		if err != nil || b.Keys["/a"].Owner != want[1] {
			t.Errorf("%s in an archive: %+v, %v", owner, b, err)
		}
	}
}

func TestFilesInUnusualPlaces(t *testing.T) {
	p, err := parsePod([]byte(`spec:
  containers:
  - command: [kube-apiserver, --oidc-ca-file=/etc/ssl/certs/dex.pem, --client-ca-file=/etc/ssl/certs/ca-certificates.crt,
      --admission-control-config-file=/admission/config.yaml]
    volumeMounts: [{name: certs, mountPath: /etc/ssl/certs, readOnly: true}, {name: admission, mountPath: /admission}]
  volumes: [{name: certs, hostPath: {path: /etc/ssl/certs}}, {name: admission, hostPath: {path: /srv/admission}}]`))
	want := []string{"/etc/ssl/certs/dex.pem", "/srv/admission/config.yaml", WithFiles + "/srv/admission", "/srv/admission"}
	if got := p.paths(); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestReadRejects(t *testing.T) {
	for want, text := range map[string][]byte{
		`unsafe path "../etc/x"`:  archive(t, tar.Header{Name: "../etc/x"}),
		`unsafe path "a/../../x"`: archive(t, tar.Header{Name: "a/../../x"}),
		`unsafe path "/etc/x"`:    archive(t, tar.Header{Name: "/etc/x"}),
		`unsafe path "a\nb"`:      archive(t, tar.Header{Name: "a\nb"}),
		"not a regular file":      archive(t, tar.Header{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "b"}),
		"twice":                   archive(t, tar.Header{Name: "a"}, tar.Header{Name: "a"}),
		"larger than":             archive(t, tar.Header{Name: "a", Size: 1 << 40}),
		"truncated":               archive(t, tar.Header{Name: "a", Size: 100}),
		"no keys":                 nil,
		"not a tar archive":       bytes.Repeat([]byte("text"), 200),
	} {
		if _, err := Read(bytes.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
