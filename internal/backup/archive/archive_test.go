package archive_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

var snapshot = archive.Manifest{Kind: archive.Snapshot, Cluster: "prod", Time: time.Date(2026, 11, 21, 5, 16, 44, 0, time.UTC),
	EtcdClusterID: 1<<63 + 5, Revision: 42}

func cluster(t testing.TB) (*archivetest.Cluster, string) {
	dir := t.TempDir()
	return archivetest.New(t, "prod", store.Dir(dir)), dir
}

// content is compressible, and different in each part.
func content(size int) []byte {
	data, random := make([]byte, size), rand.NewChaCha8([32]byte{})
	for i := 0; i < size; i += 1 << 16 {
		_, _ = random.Read(data[i:min(size, i+64)])
	}
	return data
}

func read(ctx context.Context, c *archivetest.Cluster, name string) ([]byte, error) {
	m, err := archive.ReadManifest(ctx, c.Store, name)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = m.Extract(ctx, c.Store, testenv.Must(archive.ParseIdentity(c.Identity, nil)).Keys, &out)
	return out.Bytes(), err
}

// The signers of archivetest have expired.
func TestRoundTrip(t *testing.T) {
	c, _ := cluster(t)
	for size, parts := range map[int]int{0: 1, 100: 1, archive.PartSize: 1, archive.PartSize + 1: 2, 5*archive.PartSize + 7: 6} {
		want := content(size)
		m := c.Write(t, snapshot, want)
		if got, err := read(t.Context(), c, m.Name); err != nil || !bytes.Equal(got, want) || len(m.Parts) != parts {
			t.Errorf("%d bytes in %d parts came back as %d: %v", size, len(m.Parts), len(got), err)
		}
	}
}

func TestDamageIsNamed(t *testing.T) {
	c, dir := cluster(t)
	data := content(archive.PartSize + 1<<20)
	m, other := c.Write(t, snapshot, data), c.Write(t, snapshot, data)
	file := func(name string) []byte { return testenv.Must(os.ReadFile(filepath.Join(dir, name))) }
	first, manifest := m.PartName(0), m.Name+archive.ManifestSuffix
	for _, damage := range []struct {
		object string
		with   []byte
		want   string
	}{
		{first, nil, "part 1 of 2 is missing"},
		{first, file(first)[:100], "part 1 of 2 is truncated: it has 100 of"},
		{first, append(file(first), 0), "part 1 of 2 is larger"},
		{first, file(m.PartName(1)), "part 1 of 2 was swapped"},
		{m.PartName(1), file(other.PartName(1)), "part 2 of 2 was altered"},
		{manifest, nil, "its manifest is missing"},
		{manifest, file(manifest)[:100], "its manifest is truncated"},
		{manifest, bytes.Replace(file(manifest), []byte(`"revision":42`), []byte(`"revision":43`), 1), "signature"},
		{manifest, file(other.Name + archive.ManifestSuffix), "belongs to"},
	} {
		before := file(damage.object)
		err := os.Remove(filepath.Join(dir, damage.object))
		if damage.with != nil {
			err = c.Store.Put(t.Context(), damage.object, damage.with)
		}
		if err != nil {
			t.Fatal(err)
		}
		_, err = read(t.Context(), c, m.Name)
		if e, ok := errors.AsType[*archive.InvalidError](err); !ok || e.Name != m.Name || !strings.Contains(e.Reason, damage.want) {
			t.Errorf("got %v, want %s", err, damage.want)
		}
		testenv.Must(0, c.Store.Put(t.Context(), damage.object, before))
	}
	c.Identity, _, _ = archive.NewIdentity(time.Now())
	if _, err := read(t.Context(), c, m.Name); !errors.As(err, new(*archive.WrongKeyError)) || !strings.Contains(err.Error(), c.Recipient) {
		t.Errorf("a wrong key: %v", err)
	}
}

func TestLocalFailuresAreNotDamage(t *testing.T) {
	c, dir := cluster(t)
	m, keys := c.Write(t, snapshot, content(100)), testenv.Must(archive.ParseIdentity(c.Identity, nil)).Keys
	r, closed := io.Pipe()
	r.Close()
	for _, err := range []error{m.Extract(t.Context(), c.Store, keys, closed),
		m.Extract(t.Context(), store.Dir(dir+"/unmounted"), keys, io.Discard)} {
		if err == nil || errors.As(err, new(*archive.InvalidError)) {
			t.Errorf("got %v", err)
		}
	}
}

func TestIncompleteUploadHasNoManifest(t *testing.T) {
	c, dir := cluster(t)
	broken := io.MultiReader(bytes.NewReader(content(archive.PartSize+1)), iotest.ErrReader(io.ErrUnexpectedEOF))
	if _, err := c.Writer(t, archive.Snapshot).Write(t.Context(), snapshot, broken); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v", err)
	}
	if all := testenv.Must(filepath.Glob(dir + "/*/*/*")); len(all) != 1 || !strings.HasSuffix(all[0], ".00001.zst.age") {
		t.Errorf("the location holds %v", all)
	}
}

func TestWhoMaySign(t *testing.T) {
	c, _ := cluster(t)
	keys := c.Write(t, archive.Manifest{Kind: archive.Keys, Time: snapshot.Time}, nil)
	data := c.Write(t, snapshot, nil)
	accepted := func(m archive.Manifest, key []byte, chain ...[]byte) bool {
		testenv.Must(0, c.Store.Put(t.Context(), m.Name+archive.ManifestSuffix, archive.Forge(m, key, chain...)))
		_, err := archive.ReadManifest(t.Context(), c.Store, m.Name)
		return err == nil
	}
	// A kubelet can request any names for its serving certificate.
	greedy := pki.Cert{Name: "greedy", Issuer: pki.KubernetesCA, CommonName: "system:node:w1", Organizations: []string{"system:nodes"},
		Server: true, DNS: []string{"kubernetes.default.svc"}}
	for _, leaf := range append(archivetest.Leaves(t), greedy) {
		s := c.Issue(t, leaf)
		if got := accepted(keys, s.Key, s.Cert, s.CA); got != (leaf.Name == pki.APIServer) {
			t.Errorf("keys signed by %s: accepted %v", leaf.Name, got)
		}
		// Where etcd shares the cluster's CA, workers and clients are issued by it too.
		if got := accepted(data, s.Key, s.Cert, s.CA); got != (leaf.Server && !strings.HasPrefix(leaf.CommonName, "system:")) {
			t.Errorf("a snapshot signed by %s: accepted %v", leaf.Name, got)
		}
	}
	stranger, _ := cluster(t)
	s := stranger.Writer(t, archive.Keys).Signer
	if accepted(keys, s.Key, s.Cert, c.Keys.CA.Cert) || accepted(keys, s.Key, s.Cert, s.CA, c.Keys.CA.Cert) {
		t.Error("another CA passes for the cluster's by appending its certificate")
	}
	w := c.Writer(t, archive.Snapshot)
	w.Signer.Key = s.Key
	if _, err := w.Write(t.Context(), snapshot, strings.NewReader("")); err == nil {
		t.Error("a backup was written with a key that is not the certificate's")
	}
}

func TestNames(t *testing.T) {
	const good = "segments/prod/20261121T051644.250Z_ab-17_9_3_20261121T051624.000Z_0123abcd"
	if m, ok := archive.ParseName(good); !ok || m.Timeline != "ab-17" || m.FirstRevision != 3 || m.Revision != 9 || m.EtcdClusterID != 0xab {
		t.Errorf("%+v", m)
	}
	for _, edit := range [][2]string{{"prod", ".."}, {"prod", "a/b"}, {"prod", "a\x1b"}, {"1121", "1341"}, {"_3_", "_03_"}, {"ts/", "t/"}} {
		if _, ok := archive.ParseName(strings.Replace(good, edit[0], edit[1], 1)); ok {
			t.Errorf("%q is accepted", edit[1])
		}
	}
}

func run(t *testing.T, dir, script string) []byte {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	return testenv.Output(t, cmd)
}

func TestKindsOfKeys(t *testing.T) {
	testenv.Binary(t, "ssh-keygen")
	testenv.Binary(t, "age-keygen")
	c, dir := cluster(t)
	run(t, dir, `ssh-keygen -q -t ed25519 -N '' -f plain; ssh-keygen -q -t ed25519 -a 1 -N word -f locked
		ssh-keygen -q -t rsa -b 2048 -m PEM -N words -f rsa; age-keygen -o native; age-keygen -y native >native.pub`)
	hybrid := testenv.Must(age.GenerateHybridIdentity())
	lock := testenv.Must(age.NewScryptRecipient("word"))
	lock.SetWorkFactor(4)
	file := func(name string) []byte { return testenv.Must(os.ReadFile(filepath.Join(dir, name))) }
	windows := func(text []byte) (out []byte) { // as PowerShell redirects it, and indented
		for _, r := range "\ufeff  " + strings.ReplaceAll(string(text), "\n", " \r\n  ") {
			out = binary.LittleEndian.AppendUint16(out, uint16(r))
		}
		return out
	}
	for name, key := range map[string]struct {
		private, public []byte
		passphrase      string
	}{
		"ed25519":           {file("plain"), file("plain.pub"), ""},
		"encrypted ed25519": {file("locked"), file("locked.pub"), "word"},
		"encrypted RSA":     {file("rsa"), file("rsa.pub"), "words"},
		"native":            {file("native"), file("native.pub"), ""},
		"encrypted native": {testenv.Must(io.ReadAll(testenv.Must(age.EncryptReader(bytes.NewReader(file("native")), lock)))),
			file("native.pub"), "word"},
		"native, Windows":  {windows(file("native")), file("native.pub"), ""},
		"ed25519, Windows": {windows(file("locked")), file("locked.pub"), "word"},
		"in a note":        {append([]byte("For prod:\n"), bytes.ToLower(file("native"))...), file("native.pub"), ""},
		"post-quantum":     {[]byte(hybrid.String()), []byte(hybrid.Recipient().String()), ""},
	} {
		c.Recipient = string(key.public)
		var out bytes.Buffer
		id, err := archive.ParseIdentity(key.private, func() ([]byte, error) { return []byte(key.passphrase), nil })
		if err == nil {
			err = c.Write(t, snapshot, []byte("data")).Extract(t.Context(), c.Store, id.Keys, &out)
		}
		if err != nil || out.String() != "data" {
			t.Errorf("%s: %q, %v", name, &out, err)
		}
		_, err = archive.ParseIdentity(key.private, func() ([]byte, error) { return []byte("wrong"), nil })
		if (err != nil) != (key.passphrase != "") {
			t.Errorf("%s with a wrong passphrase: %v", name, err)
		}
	}
	for text, want := range map[string]string{string(file("native.pub")): "only a public key", string(file("plain.pub")): "only a public key",
		hybrid.String()[:40]: "incomplete", "": "not a private key"} {
		if _, err := archive.ParseIdentity([]byte(text), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if _, err := archive.ParseRecipients([]string{hybrid.String()}); err == nil || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("a private key as a recipient: %v", err)
	}
}

// The manual shows this command.
func TestAgeAndZstdAloneOpenABackup(t *testing.T) {
	testenv.Binary(t, "age")
	testenv.Binary(t, "zstd")
	c, dir := cluster(t)
	want := content(archive.PartSize + 100)
	m := c.Write(t, snapshot, want)
	testenv.Must(0, os.WriteFile(dir+"/backup.key", c.Identity, 0o600))
	got := run(t, dir, "NAME="+m.Name+`; for part in "$NAME".*.zst.age; do age -d -i backup.key "$part" | zstd -d; done`)
	if !bytes.Equal(got, want) {
		t.Errorf("got %d bytes, want %d", len(got), len(want))
	}
}
