# Removes a load balancer's unit, and has it drain its connections.
# $1: the unit; $2: its file; $3: the signal to drain; $4: its private directory; $5: the file of its failover unit, or empty.
[ ! -f "$5" ] || { systemctl stop "${5##*/}"; rm -f "$5"; }
systemctl disable -q --no-reload "$1" 2>/dev/null || true
rm -f "$2"
rm -rf "$4"
systemctl daemon-reload
systemctl is-active -q "$1" || { systemctl reset-failed -q "$1" 2>/dev/null || true; exit 0; }
was=$(sysctl -n net.ipv4.tcp_migrate_req 2>/dev/null || true)
[ -z "$was" ] || sysctl -q -w net.ipv4.tcp_migrate_req=1 || true
systemctl kill --kill-who=main -s "$3" "$1"
sleep 2
[ -z "$was" ] || sysctl -q -w "net.ipv4.tcp_migrate_req=$was" || true
