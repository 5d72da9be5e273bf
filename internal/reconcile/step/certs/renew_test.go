package certs

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestOnlyEnabledDaemonsThatAreDownAreRevived(t *testing.T) {
	const systemctl = `state=$2 kind=$3 enabled=$4
systemctl() {
	case $1 in is-active) echo $state ;; show) echo Type=$kind ;; restart) echo "$*" ;;
	is-enabled) [ "$2" = -q ] || echo $enabled; [ $enabled != disabled ] ;; esac
}
`
	for unit, want := range map[string]bool{
		"failed notify enabled":      true,
		"activating simple enabled":  true,
		"active simple enabled":      false,
		"inactive simple enabled":    false,
		"activating oneshot enabled": false,
		"failed simple disabled":     false,
		"failed simple static":       false,
	} {
		out, err := host.Output(t.Context(), host.Local("local"),
			host.Script{Text: systemctl + reviveScript, Args: strings.Fields("agent.service " + unit)})
		testenv.Check(t, err)
		if restarts := strings.Contains(out, "ignore-dependencies agent.service"); restarts != want || (out != "") != want {
			t.Errorf("%s: %q", unit, out)
		}
	}
	shelltest.Check(t, reviveScript)
}
