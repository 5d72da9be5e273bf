package component

import (
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/service"
)

// These scripts keep new connections away from an adopted API server while it restarts, so that load balancers that do not
// check its readiness go elsewhere at once. Root on the host is let in, because the API server connects to itself; a load
// balancer on the host runs as another user.
const (
	gateNeedsNft = `nft=$(command -v nft) || echo "nft is not installed, so new connections may reach the API server before it is ready"
`
	closeGate = `refuse="tcp dport $PORT_API_SERVER tcp flags & (syn | ack) == syn reject with tcp reset"
nft "add table ` + refusal + `; flush table ` + refusal + `;
	add chain ` + refusal + ` new { type filter hook input priority -10; };
	add rule ` + refusal + ` new iif != lo $refuse;
	add chain ` + refusal + ` own { type filter hook output priority -10; };
	add rule ` + refusal + ` own oif lo meta skuid != 0 $refuse" 2>/dev/null
`
	queryReadyz = `curl -qgskf --noproxy '*' -m 2 -o /dev/null --cert $AT_API_CLIENT_CERT --key $AT_API_CLIENT_KEY ` +
		`https://$at_api:$PORT_API_SERVER/readyz`
)

// RestartGated returns a script that restarts an adopted API server's unit. New connections are refused until the server is ready again,
// for at most a minute.
func RestartGated(at layout.Layout) string {
	return at.Script(gateNeedsNft + `unit=$UNIT_API_SERVER.service
open() { nft delete table ` + refusal + ` 2>/dev/null; systemctl stop quorate-gate.timer quorate-gate.service 2>/dev/null; }
open
trap open EXIT
trap 'exit 1' HUP INT TERM
systemd-run -q --collect --unit=quorate-gate --on-active=60 --timer-property=AccuracySec=1s nft delete table ` + refusal + ` || exit
` + closeGate + `old=$(systemctl show -p MainPID --value $unit)
[ "$old" = 0 ] || sleep 1 # for the requests on connections that were just accepted
systemctl daemon-reload
systemctl reset-failed -q $unit 2>/dev/null
systemctl restart --no-block $unit || exit
end=$(($(date +%s) + 60))
while [ "$(date +%s)" -lt $end ]; do
	sleep 0.2
	new=$(systemctl show -p MainPID --value $unit)
	[ "$new" != "$old" ] && [ "$new" != 0 ] || continue
	` + service.Where(at) + `
	! ` + queryReadyz + ` || break
done
`)
}

// GatePod returns a script to run just before an adopted API server stops, or its manifest changes. New connections are refused until
// another server process is ready, for at most a minute. They are admitted again even if the caller disconnects.
func GatePod(at layout.Layout) string {
	return at.Script(gateNeedsNft + `old=$(ss -Hltnp "sport = :$PORT_API_SERVER" | sed -n 's/.*pid=\([0-9]*\),.*/\1/p' | head -n 1)
[ -n "$nft" ] || exit 0
` + service.Where(at) + `
systemctl stop quorate-gate.service 2>/dev/null
systemd-run -q --collect --unit=quorate-gate -p RuntimeMaxSec=60 -p "ExecStopPost=-$nft delete table ` + refusal + `" \
	sh -c "while [ -e /proc/${old:-none} ]; do sleep 0.1; done; until ` + queryReadyz + `; do sleep 0.1; done" || exit
` + closeGate + `[ -z "$old" ] || sleep 1 # for the requests on connections that were just accepted
`)
}

// AwaitGate is a script that returns once GatePod admits new connections again.
const AwaitGate = `while systemctl is-active -q quorate-gate.service; do sleep 0.2; done`
