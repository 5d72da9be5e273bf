package host

import (
	"testing"

	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	shelltest.Check(t,
		NewFrames().Shell()+writeCalls([]File{{Path: "/etc/example"}}, ""),
		Safe+uploadScript,
		Safe+OldHost+unitScript,
	)
}
