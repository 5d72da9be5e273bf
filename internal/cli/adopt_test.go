package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// adopt --output writes the complete file, and backs up the previous one.
func TestAdoptWritesItsFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cluster.yaml")
	var a adopting
	o := formOrFile{&a.form, &a.file}
	if err := o.Set("json"); err != nil || !a.form.json() || a.file != "" {
		t.Errorf("json: %v, %+v", err, o)
	}
	if err := o.Set("xml"); err == nil {
		t.Error("xml is neither a form nor a file")
	}
	if err := o.Set(path); err != nil || a.form.json() || a.file != path {
		t.Errorf("a path: %v, %+v", err, o)
	}
	cmd := adoptCommand()
	var out, errOut bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetErr(&errOut)
	for _, text := range []string{"first\n", "second\n"} {
		if err := a.writeResult(cmd, []byte(text)); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != text {
			t.Errorf("%q, %v; want %q", got, err, text)
		}
	}
	kept, _ := filepath.Glob(path + ".*.bak")
	if len(kept) != 1 || out.Len() > 0 || !strings.Contains(errOut.String(), "kept: "+kept[0]) {
		t.Errorf("kept %v; stdout %q, stderr %q", kept, out.String(), errOut.String())
	}
	if old, err := os.ReadFile(kept[0]); err != nil || string(old) != "first\n" {
		t.Errorf("%q, %v", old, err)
	}
}
