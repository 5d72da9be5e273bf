package rotate

import (
	"testing"

	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	shelltest.Check(t, copiesScript)
}
