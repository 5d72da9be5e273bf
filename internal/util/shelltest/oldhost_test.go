package shelltest

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// newerOptions has, by file, the first option of a command that CentOS 7 would reject, and that never runs there.
var newerOptions = map[string]string{
	"unit.sh": "--collect", "gatepod.sh": "--collect", "recover.sh": "'-f'", // in a branch for current hosts
	"processes.sh":    "--http2-prior-knowledge", // only if curl lists that feature
	"retireshared.sh": "--collect",               // HAProxy is refused on old hosts
}

var (
	command = regexp.MustCompile("\\b(systemctl|systemd-run|journalctl|curl|sync|unshare) (?:[a-z-]+ )?-[^|;&()<>%`\n]*")
	ignored = regexp.MustCompile(`(?m)(^|\s)(#|//) .*| "\$@"|-p \$\w+|-o "\$4"|--(cert|key) \S+|["']`) // comments, and unknown values
)

func TestCommandsWorkOnOldHosts(t *testing.T) {
	old, rejected := NewOldHost(t, nil), map[string]bool{}
	testenv.Check(t, filepath.WalkDir("../..", func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.Name() == "lab" || e.Name() == "drill": // drills refuse old hosts
			return filepath.SkipDir
		case e.IsDir() || !strings.HasSuffix(path, "sh") && !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		for l := range strings.Lines(string(testenv.ReadFile(t, path))) {
			if !strings.Contains(l, " -") {
				continue
			}
			for _, text := range command.FindAllString(ignored.ReplaceAllString(l, ""), -1) {
				words := strings.Fields(strings.ReplaceAll(text, ", ", " "))
				out, err := old.Command(words[0], words[1:]...).CombinedOutput()
				if option := newerOptions[e.Name()]; option != "" && strings.Contains(string(out), option) {
					rejected[e.Name()] = true
				} else if err != nil {
					t.Errorf("%s: %s: %s", path, text, out)
				}
			}
		}
		return nil
	}))
	if len(rejected) != len(newerOptions) {
		t.Errorf("of the exceptions, only these were rejected: %v", rejected)
	}
}
