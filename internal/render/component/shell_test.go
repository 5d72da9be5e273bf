package component

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestShellcheck(t *testing.T) {
	at := layout.Systemd()
	scripts := []string{RestartGated(at), GatePod(at), balancerStamp(at)}
	// Add the scripts in the rendered units, without systemd's quoting.
	command := regexp.MustCompile(`(?m)^Exec\w+=.*?/bin/sh -c ['"](.*)['"]$`)
	unescape := strings.NewReplacer("$$", "$", "%%", "%", `\"`, `"`)
	for _, golden := range testenv.Must(filepath.Glob("testdata/*.txt")) {
		for _, m := range command.FindAllStringSubmatch(string(testenv.ReadFile(t, golden)), -1) {
			scripts = append(scripts, "MAINPID=1\n"+unescape.Replace(m[1]))
		}
	}
	shelltest.Check(t, scripts...)
}
