# Refuses new connections until the API server's next process is ready. gateScript fills in the placeholders.
old=$(ss -Hltnp "sport = :$PORT_API_SERVER" | sed -n 's/.*pid=\([0-9]*\),.*/\1/p' | head -n 1)
[ -n "$nft" ] || exit 0
@WHERE@
systemctl stop quorate-gate.service 2>/dev/null
systemd-run -q --collect --unit=quorate-gate -p RuntimeMaxSec=60 -p "ExecStopPost=-$nft delete table @TABLE@" \
	sh -c "while [ -e /proc/${old:-none} ]; do sleep 0.1; done; until @READYZ@; do sleep 0.1; done" || exit
@CLOSE@
[ -z "$old" ] || sleep 1 # for the requests on connections that were just accepted
