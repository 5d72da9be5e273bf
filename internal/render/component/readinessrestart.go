package component

import (
	_ "embed"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/limits"
)

// These scripts keep new connections away from an adopted API server while it restarts, so that load balancers that do not
// check its readiness go elsewhere at once. Root on the host is let in, because the API server connects to itself; a load
// balancer on the host runs as another user.
//
//go:embed gate.sh
var gateText string

// gateScript completes gateunit.sh or gatepod.sh.
func gateScript(at layout.Layout, text string) string {
	parts := strings.NewReplacer("@TABLE@", refusal, "@WHERE@", service.Where(at), "@READYZ@", readyz(at)[0].URL,
		"@CURL@", "curl -qgskf --noproxy '*' -m 2 -o /dev/null", "@CLIENT@", "--cert $AT_API_CLIENT_CERT --key $AT_API_CLIENT_KEY",
		"@SECONDS@", strconv.Itoa(int(limits.Stretch(limits.Gate).Seconds())))
	return at.Script(host.OldHost + "IPTABLES='" + service.Iptables + "'\n" + parts.Replace(gateText+text))
}

//go:embed gateunit.sh
var gateUnitText string

// RestartGated returns a script that restarts an adopted API server's unit. New connections are refused until the server is ready again,
// for at most limits.Gate.
func RestartGated(at layout.Layout) string {
	return gateScript(at, service.RetryWithOpenSSL+gateUnitText)
}

//go:embed gatepod.sh
var gatePodText string

// GatePod returns a script to run just before an adopted API server stops, or its manifest changes. New connections are refused until
// another server process is ready, for at most limits.Gate. They are admitted again even if the caller disconnects.
func GatePod(at layout.Layout) string {
	return gateScript(at, gatePodText)
}

// AwaitGate is a script that returns once GatePod admits new connections again.
//
//go:embed awaitgate.sh
var AwaitGate string
