package transfer

import (
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/shelltest"
)

func TestShellcheck(t *testing.T) {
	shelltest.Check(t,
		"export SECRET=x\n"+giveScript,
		host.Safe+"SECRET=x\n"+takeScript,
	)
}
