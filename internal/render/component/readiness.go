package component

import (
	"net"

	"quorate.dev/quorate/internal/config/layout"
)

// refusal is the nftables table that rejects new connections to an unready API server, so that load balancers without health checks try
// another server at once. It does not affect open connections, or those to loopback, which the API server itself uses.
const refusal = "inet quorate_apiserver"

// refuse returns the command that closes the port to new connections. admit reopens it.
func refuse(port string) string {
	return `nft "add table ` + refusal + `; flush table ` + refusal + `; ` +
		`add chain ` + refusal + ` new { type filter hook input priority -10; }; ` +
		`add rule ` + refusal + ` new ip daddr 127.0.0.0/8 accept; ` +
		`add rule ` + refusal + ` new ip6 daddr ::1 accept; ` +
		`add rule ` + refusal + ` new tcp dport ` + port + ` tcp flags & (syn | ack) == syn reject with tcp reset"`
}

const admit = `nft delete table ` + refusal + ` 2>/dev/null`

// onlyReady returns the unit file lines that keep new connections away from an API server while it is not ready.
//
// At startup, the server listens for several seconds before it responds, so clients would hang.
//
// At shutdown, requests on connections that were accepted just before the listener closes get a 503. New connections are therefore
// rejected from half a second before shutdown-delay-duration ends. Until then they are served, because kube-proxy may still send them
// (see apiServerDefaults). ExecStop signals the main process and waits for it, because a second signal would end it at once
// (k8s.io/apiserver/pkg/server: SetupSignalHandler).
//
// If any of these commands fails, the API server still runs.
func onlyReady(port string) []string {
	start := unitScript(apiStartText, "@LOOPBACK@", layout.Loopback, "@ADDRESS@", net.JoinHostPort(layout.Loopback, port), "@ADMIT@", admit,
		"$", "$$") // systemd's escape
	return []string{
		"ExecStartPre=+-/bin/sh -c '" + refuse(port) + "'",
		"ExecStartPost=+-/bin/sh -c '" + start + "'",
		"ExecStop=+-/bin/sh -c '" + unitScript(apiStopText, "@REFUSE@", refuse(port)) + "'",
		"ExecStopPost=+-/bin/sh -c '" + admit + " || :'",
	}
}
