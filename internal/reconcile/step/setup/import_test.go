package setup

import (
	"os/exec"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestImportIntoDocker(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"index.json": `{"manifests":[{"digest":"sha256:01","annotations":{"io.containerd.image.name":"r:5000/a:1"}},` +
			`{"digest":"sha256:02","annotations":{"io.containerd.image.name":"r/b:2"}}]}`,
		"blobs/sha256/01": `{"config":{"digest":"sha256:c1"},"layers":[{"digest":"sha256:a1"},{"digest":"sha256:a2"}]}`,
		"blobs/sha256/02": "{\n \"layers\": [{\"digest\": \"sha256:a1\"}],\n \"config\": {\"digest\": \"sha256:c2\"}\n}",
		"blobs/sha256/a1": "layer",
	} {
		testenv.CreateFile(t, filepath.Join(dir, name), text, 0o600)
	}
	sh := exec.Command("sh", "-euc", `tar -cf "$1" index.json blobs
dockershim=receive; receive() { cat >loaded; }
`+importText+"tar -xOf loaded manifest.json blobs/sha256/a1", "sh", "images.tar")
	sh.Dir = dir
	const want = `[{"RepoTags":["r:5000/a:1"],"Config":"blobs/sha256/c1","Layers":["blobs/sha256/a1","blobs/sha256/a2"]},` +
		`{"RepoTags":["r/b:2"],"Config":"blobs/sha256/c2","Layers":["blobs/sha256/a1"]}]` + "\nlayer"
	if out, err := sh.CombinedOutput(); err != nil || string(out) != want {
		t.Errorf("%v: got\n%s\nwant\n%s", err, out, want)
	}
}
