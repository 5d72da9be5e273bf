package shelltest

import (
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

type recorder struct {
	testing.TB
	errors string
}

func (r *recorder) Errorf(format string, args ...any) { r.errors += fmt.Sprintf(format, args...) }

func TestUnsetVariablesAreFound(t *testing.T) {
	const code = "ls $AT_MANIFESTS \"$name\"\n"
	dir := t.TempDir()
	testenv.WriteFile(t, dir+"/part.sh", "# A comment.\n@MORE@\n"+code, 0o600)
	for name, c := range map[string]struct{ script, want string }{
		"all are set":      {"AT_MANIFESTS=/a name=b\n" + code, ""},
		"lower case":       {"AT_MANIFESTS=/a\n" + code, "name is referenced but not assigned"},
		"upper case":       {"name=b\n" + code, "AT_MANIFESTS is referenced but not assigned"},
		"a similar name":   {"AT_MANIFEST=/a name=b\n" + code, "AT_MANIFESTS"},
		"a forgotten file": {"true\n", "part.sh"},
	} {
		r := &recorder{TB: t}
		CheckDir(r, dir, c.script)
		if (r.errors == "") != (c.want == "") || !strings.Contains(r.errors, c.want) {
			t.Errorf("%s: got %q, want %q", name, r.errors, c.want)
		}
	}
}
