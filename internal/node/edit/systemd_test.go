package edit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// systemd reports each line that it parses as an unknown setting, which shows which lines it treats as continuations.
func TestUnitLinesAsSystemdReadsThem(t *testing.T) {
	analyze := testenv.Binary(t, "systemd-analyze")
	unknown := regexp.MustCompile(`Unknown key(?: name)? '(--[a-z]+)'`)
	const mark = "\ufeff"
	for name, text := range map[string]string{
		"plain":                    "[Service]\nExecStart=/bin/true \\\n  --a=1 \\\n  --b=2\n",
		"two lines":                "[Service]\nExecStart=/bin/true \\\n  --a=1\n  --b=2\n",
		"CRLF":                     "[Service]\r\nExecStart=/bin/true \\\r\n  --a=1 \\\r\n  --b=2\r\n--c=3\r\n",
		"CR":                       "[Service]\rExecStart=/bin/true \\\r  --a=1\r--b=2\r",
		"mixed ends":               "[Service]\r\nExecStart=/bin/true \\\n  --a=1 \\\r\n--b=2\n--c=3\n",
		"the mark of UTF-8":        mark + "[Service]\nExecStart=/bin/true \\\n --a=1\n--b=2\n",
		"a comment between, CRLF":  "[Service]\r\nExecStart=/bin/true \\\r\n# --a=1 \\\r\n --b=2 \\\r\n;x\r\n --c=3\r\n--d=4\r\n",
		"an empty line between":    "[Service]\nExecStart=/bin/true \\\n\n --b=2\n",
		"an empty line, CRLF":      "[Service]\r\nExecStart=/bin/true \\\r\n\r\n --b=2\r\n",
		"two backslashes":          "[Service]\r\nExecStart=/bin/true \\\\\r\n --b=2\r\n",
		"a comment with backslash": "[Service]\n# x \\\n--a=1\nExecStart=/bin/true --b=2\n",
		"the last line has no end": "[Service]\r\nExecStart=/bin/true \\\r\n --b=2",
	} {
		path := filepath.Join(t.TempDir(), "a.service")
		testenv.WriteFile(t, path, text, 0o644)
		out, _ := exec.Command(analyze, "verify", "--man=no", path).CombinedOutput() // its exit code also reflects other files
		var theirs, ours []string
		for _, m := range unknown.FindAllStringSubmatch(string(out), -1) {
			theirs = append(theirs, m[1])
		}
		u, err := ReadUnit([]File{{path, text}})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, s := range u.settings {
			if strings.HasPrefix(s.key, "--") {
				ours = append(ours, s.key)
			}
		}
		if !slices.Equal(theirs, ours) {
			t.Errorf("%s: systemd takes %v for settings of their own, we %v\n%s", name, theirs, ours, out)
		}
		if n := strings.Count(text, "--") - strings.Count(text, "# --") - len(ours); len(u.Flags()) != n {
			t.Errorf("%s: %d flags, want %d", name, len(u.Flags()), n)
		}
	}
}

// systemd's environment generator parses environment.d with the same code as EnvironmentFile=.
func TestEnvironmentFilesAsSystemdReadsThem(t *testing.T) {
	const generator = "/usr/lib/systemd/user-environment-generators/30-systemd-environment-d-generator"
	testenv.Binary(t, generator)
	for name, text := range map[string]string{
		"plain":             "A=b\nB=c d\n",
		"CRLF":              "A=b\r\nB=\"c\"\r\n",
		"CR":                "A=b\rB=c\r",
		"goes on":           "A=b \\\nc\nB=d\n",
		"goes on, CRLF":     "A=b \\\r\nB=c\r\n",
		"goes on in quotes": "A=\"b\\\nc\"\nB=d\n",
		"quotes":            "A='b c' \"d\"  e \nB=x\"y\"\n",
		"escapes":           "A=\"a\\tb\\\"\"\nB=a\\tb\n",
		"the mark of UTF-8": "\ufeffA=b\nB=c\n",
		"export":            "export A=b\nB=c\n",
		"blanks":            "  A = b  \n\tB\t=\tc\t\n",
		"no comment":        "A=b # c\nB=c;d\n",
	} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, "environment.d"), 0o755); err != nil {
			t.Fatal(err)
		}
		// The generator prints the variables with shell quoting.
		testenv.WriteFile(t, filepath.Join(dir, "environment.d", "a.conf"), text, 0o644)
		cmd := exec.Command(generator)
		cmd.Env = []string{"XDG_CONFIG_HOME=" + dir, "PATH=" + os.Getenv("PATH")}
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		output := map[string]string{}
		for _, v := range readEnvironment(0, string(out)) { // its output uses the same quoting as its input
			output[v.name] = stringOf(v.chars)
		}
		for _, key := range []string{"A", "B"} {
			ours := ""
			for _, v := range readEnvironment(0, text) {
				if v.name == key {
					ours = stringOf(v.chars)
				}
			}
			if ours != output[key] {
				t.Errorf("%s: %s is %q, systemd says %s", name, key, ours, fmt.Sprintf("%q", output[key]))
			}
		}
	}
}
