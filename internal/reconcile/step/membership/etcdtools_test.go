package membership

import (
	"fmt"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestCheckEtcdutl(t *testing.T) {
	for name, c := range map[string]struct{ program, refusal string }{
		"absent":   {},
		"current":  {program: "#!/bin/sh\necho '  --bump-revision uint'"},
		"old":      {"#!/bin/sh\necho '  --data-dir string'", "/etcdutl is older than 3.5.10"},
		"crashing": {"#!/bin/sh\nexit 139", "/etcdutl does not run (exit status 139);"},
		"damaged":  {"\x7fELF\x00\x00\x00\n", "/etcdutl does not run (exit status 126: "},
	} {
		t.Run(name, func(t *testing.T) {
			at := layout.Kubeadm()
			at.Own.Tools = t.TempDir()
			if c.program != "" {
				testenv.WriteFile(t, filepath.Join(at.Own.Tools, "etcdutl"), c.program, 0o755)
			}
			err := checkEtcdutl(t.Context(), hosttest.Local("cp1"), at)
			if c.refusal == "" {
				testenv.Check(t, err)
			}
			testenv.Contains(t, fmt.Sprint(err), c.refusal)
		})
	}
}
