# Removes the units of HAProxy and Keepalived, and stops them after the last connection, or after about an hour.
# $1, $2: their units; $3, $4: their unit files; $5: the port; $6: not empty if quorate-lb has taken over, so that Keepalived stops at
# once.
systemctl disable -q --no-reload "$1" "$2" 2>/dev/null || true
rm -f "$3" "$4"
systemctl daemon-reload
systemctl is-active -q "$1" || systemctl is-active -q "$2" || exit 0
[ -z "$6" ] || { systemctl stop "$2"; systemctl kill --kill-who=main -s USR1 "$1"; exit 0; }
systemd-run -q --collect --unit=quorate-drain-haproxy sh -c 'n=3600
while [ $n -gt 0 ] && [ ! -e "$4" ] && ss -Htn state established "( sport = :$1 )" | grep -q .; do sleep 1; n=$((n - 1)); done
[ -e "$4" ] || systemctl stop "$2" "$3"' sh "$5" "$1" "$2" "$3" 2>/dev/null || systemctl is-active -q quorate-drain-haproxy.service
