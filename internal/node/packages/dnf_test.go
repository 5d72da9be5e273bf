//go:build long

package packages

import (
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestDnf(t *testing.T) {
	testenv.Root(t)
	for _, tool := range []string{"dnf", "rpmbuild", "createrepo_c"} {
		testenv.Binary(t, tool)
	}
	newSandbox(t, "dnf").upAndDown("rpm -q kubelet", "kubelet-")
}
