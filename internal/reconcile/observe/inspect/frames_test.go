package inspect

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

// The script and its parser are linked only by the names of frames.
func TestFramesAreWrittenAndRead(t *testing.T) {
	sources, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	reader := ""
	for _, name := range slices.DeleteFunc(sources, func(s string) bool { return strings.HasSuffix(s, "_test.go") }) {
		text := testenv.ReadFile(t, name)
		reader += string(text)
	}
	names := func(pattern, text string) (set model.Set[string]) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			set = set.With(strings.Join(m[1:], ""))
		}
		return set
	}
	const frame = `\bframe "?([a-z-]+)(?:"|;|\n)|"([a-z-]+),[^"]*,[$/]` // or in the list of file excerpts
	read := names(`(?:frames\[|line\()"([a-z-]+)"`, reader)
	if idle := names(frame, probeText).Without(read); !idle.IsEmpty() || read.IsEmpty() {
		t.Errorf("nobody reads %s", idle)
	}
	if never := read.Without(names(frame, script(layout.Kubeadm()))); !never.IsEmpty() {
		t.Errorf("nobody writes %s", never)
	}
}

// bash prints a function as it has parsed it, so a line that was removed from a string or a here-document would show.
func TestOnlyCommentsAreLeftOut(t *testing.T) {
	parsed := func(text string) string {
		cmd := exec.Command("bash")
		cmd.Stdin = strings.NewReader("f() {\n" + text + "}\ndeclare -f f\n")
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), "frame_end") {
			t.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	for i, at := range []layout.Layout{layout.Systemd(), layout.Kubeadm(), layout.Kubeadm().WithCRIO()} {
		if sent, whole := script(at), render(at); len(sent) > len(whole)*5/6 || parsed(sent) != parsed(whole) {
			t.Errorf("layout %d: %d of %d bytes are sent, or the commands differ", i, len(sent), len(whole))
		}
	}
}
