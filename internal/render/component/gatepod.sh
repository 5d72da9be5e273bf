# Refuses new connections until the API server's next process is ready. gateScript fills in the placeholders.
old=$(ss -Hltnp "sport = :$PORT_API_SERVER" | sed -n 's/.*pid=\([0-9]*\),.*/\1/p' | head -n 1)
[ -n "$open_gate" ] || exit 0
@WHERE@
systemctl stop quorate-gate.service 2>/dev/null
await_exit="while [ -e /proc/${old:-none} ]; do sleep 0.1; done"
if [ -n "$nft" ]; then
	systemd-run -q --collect --unit=quorate-gate -p RuntimeMaxSec=@SECONDS@ -p "ExecStopPost=-$open_gate" \
		sh -c "$await_exit; until @CURL@ @CLIENT@ @READYZ@; do sleep 0.1; done" || exit
	close_gate
else # an old host: its transient units lack those properties, and its curl may be unable to load the key
	systemctl reset-failed quorate-gate.service 2>/dev/null
	close_gate
	systemd-run -q --unit=quorate-gate sh -c 'trap : TERM; timeout @SECONDS@ sh -c "$1"; trap "" TERM; eval "$2"' sh \
		"$await_exit; until @CURL@ @CLIENT@ @READYZ@ || @CURL@ @READYZ@; do sleep 0.1; done" "$open_gate" || { eval "$open_gate"; exit 1; }
fi
[ -z "$old" ] || sleep 1 # for the requests on connections that were just accepted
