# Restarts the API server's unit, and refuses new connections until it is ready. gateScript fills in the placeholders.
unit=$UNIT_API_SERVER.service
open() { eval "$open_gate" 2>/dev/null; systemctl stop quorate-gate.timer quorate-gate.service 2>/dev/null; }
open
trap open EXIT
trap 'exit 1' HUP INT TERM
systemd-run -q --unit=quorate-gate --on-active=@SECONDS@ --timer-property=AccuracySec=1s sh -c "${open_gate:-true} || true" || exit
close_gate
old=$(systemctl show -p MainPID $unit | cut -d= -f2-)
[ "$old" = 0 ] || sleep 1 # for the requests on connections that were just accepted
systemctl daemon-reload
systemctl reset-failed -q $unit 2>/dev/null
systemctl restart --no-block $unit || exit
end=$(($(date +%s) + @SECONDS@))
while [ "$(date +%s)" -lt $end ]; do
	sleep 0.2
	new=$(systemctl show -p MainPID $unit | cut -d= -f2-)
	[ "$new" != "$old" ] && [ "$new" != 0 ] || continue
	@WHERE@
	if @CURL@ @CLIENT@ "@READYZ@" || retry_with_openssl $? 2 "@READYZ@" $AT_API_CLIENT_CERT $AT_API_CLIENT_KEY >/dev/null; then break; fi
done
