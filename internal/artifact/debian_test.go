package artifact

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/apt"
	"quorate.dev/quorate/internal/util/testenv"
)

// signedArchive writes a Debian archive with etcd in version $1. Its binaries are this machine's true, which is linked against glibc.
// It has no other package and no other suite.
const signedArchive = `export GNUPGHOME=$PWD/g
mkdir -m 700 g; trap 'gpgconf --kill gpg-agent' EXIT
mkdir -p dists/forky/main/binary-$2
list=dists/forky/main/binary-$2/Packages
for p in etcd-server:etcd etcd-client:etcdctl,etcdutl; do
	name=${p%:*}
	mkdir -p -m 755 $name/DEBIAN $name/usr/bin
	for b in $(echo ${p#*:} | tr , ' '); do cp /bin/true $name/usr/bin/$b; done
	printf 'Package: %s\nVersion: %s\nArchitecture: %s\nMaintainer: test\nDescription: test\n' $name $1 $2 | tee $name/DEBIAN/control >>$list
	dpkg-deb --build $name $name.deb
	printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' $name.deb $(wc -c <$name.deb) $(sha256sum <$name.deb | cut -c-64) >>$list
done
for key in archive other; do
	gpg --batch --passphrase '' --quick-generate-key $key@example.com ed25519
	gpg --export $key@example.com >$key.gpg
done
printf 'Codename: forky\nDate: %s\nArchitectures: %s\nComponents: main\nSHA256:\n %s %s main/binary-%s/Packages\n' "$(date -Ru)" $2 \
	$(sha256sum <$list | cut -c-64) $(wc -c <$list) $2 | gpg --local-user archive@example.com --clearsign >dists/forky/InRelease
`

// servedDebian serves such an archive from dir to an empty store. Neither upstream nor conda-forge is in reach.
func servedDebian(t *testing.T, version string) (d debian, dir string) {
	t.Helper()
	for _, tool := range []string{"apt-get", "dpkg-deb", "gpg", "gpg-agent"} {
		testenv.Binary(t, tool)
	}
	t.Setenv("no_proxy", "127.0.0.1")
	t.Setenv("LC_ALL", "C")
	dir = t.TempDir()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", signedArchive, "sh", version, runtime.GOARCH)
	cmd.Dir = dir
	testenv.Run(t, cmd)
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	return debian{newStore(t), apt.Archive{Mirror: server.URL, Keyring: filepath.Join(dir, "archive.gpg")}, "2.99"}, dir
}

// chooseWith returns the choice for a lab, and what was said about etcd.
func chooseWith(t *testing.T, d debian) (c Choice, said string) {
	t.Helper()
	path := os.Getenv("PATH")
	forge(t)
	t.Setenv("PATH", os.Getenv("PATH")+":"+path)
	c, err := d.quickestForLab(t.Context(), Trust{BaseURLs: map[string]string{"dl.k8s.io": nowhere}}, Lines(func(line string) {
		if strings.HasPrefix(line, "etcd: ") {
			said += line + "\n"
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	return c, said
}

func TestLabGetsDebiansBuildAndOtherClustersDoNot(t *testing.T) {
	d, dir := servedDebian(t, "3.5.30+ds1-2")
	want := map[string]string{"etcd": "3.5.30", "coredns": "1.8.4"}
	c, said := chooseWith(t, d)
	if c.Source != Debian || !maps.Equal(c.Others, want) {
		t.Fatalf("%+v\n%s", c, said)
	}
	v, err := Resolve(c.Version, c.Others)
	if err != nil {
		t.Fatal(err)
	}
	for source, missing := range map[string]int{Debian: 0, "auto": 1} {
		list, err := d.store.For(source).Missing(v, runtime.GOARCH, Needed{Binaries: []string{"etcdutl"}})
		if err != nil || len(list) != missing {
			t.Errorf("source %s lacks %v, %v", source, list, err)
		}
	}
	os.RemoveAll(filepath.Join(dir, "dists"))
	if c, said = chooseWith(t, d); !maps.Equal(c.Others, want) || said != "" {
		t.Errorf("the second time, without the mirror: %+v\n%s", c, said)
	}
}

func TestDebiansBuildIsUsedOnlyForItsVersion(t *testing.T) {
	d, _ := servedDebian(t, "3.5.30-2")
	src, err := NewSource(Debian, d.store, Trust{BaseURLs: map[string]string{"dl.k8s.io": nowhere}}, "")
	if err != nil {
		t.Fatal(err)
	}
	src.(*Auto).debian = d
	t.Setenv("GOPROXY", "off")
	if files, err := src.Fetch(t.Context(), Versions{Etcd: "3.5.999"}, runtime.GOARCH, []string{"etcd"}, nil); err == nil {
		t.Errorf("another version: %v", files)
	}
	if files, err := src.Fetch(t.Context(), Versions{Etcd: "3.5.30"}, runtime.GOARCH, []string{"etcd"}, nil); err != nil || !intact(files[0]) {
		t.Errorf("Debian's version: %v, %v", files, err)
	}
}

func TestDebiansBuildIsRefused(t *testing.T) {
	for _, c := range []struct {
		name, version, why string
		change             func(d *debian, dir string) error
	}{
		{"too old", "3.4.23-4", "not a version that quorate supports", nil},
		{"too new", "4.0.0-1", "not a version that quorate supports", nil},
		{"another release inside", "3.6.0+really3.5.30-1", "not a version that quorate supports", nil},
		{"needs a newer glibc", "3.5.30-2", "it needs glibc 2.", func(d *debian, _ string) error { d.glibc = "2.1"; return nil }},
		{"signed by another key", "3.5.30-2", "is not signed", func(d *debian, dir string) error {
			d.archive.Keyring = filepath.Join(dir, "other.gpg")
			return nil
		}},
		{"corrupt", "3.5.30-2", "Hash Sum mismatch", func(_ *debian, dir string) error {
			file := filepath.Join(dir, "etcd-client.deb")
			data, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			data[len(data)/2]++
			return os.WriteFile(file, data, 0o644)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, dir := servedDebian(t, c.version)
			if c.change != nil {
				if err := c.change(&d, dir); err != nil {
					t.Fatal(err)
				}
			}
			if choice, said := chooseWith(t, d); choice.Source != "" || choice.Others["etcd"] != "" || !strings.Contains(said, c.why) {
				t.Errorf("%+v\n%s", choice, said)
			}
		})
	}
}
