# Read-only. Prints each IPv4 forward chain whose policy is to drop: the command that appends a rule, and then the rules that may accept.
n=0
for c in iptables iptables-legacy; do
	rules=$(timeout 3 $c-save 2>/dev/null | sed -n '/^\*filter/,/^COMMIT/p')
	case $rules in *":FORWARD DROP"*) ;; *) continue ;; esac
	frame "forward $n"; echo "$c -A FORWARD"; n=$((n + 1))
	echo "$rules" | grep '^-A FORWARD '
	echo "$rules" | grep -e '-j ACCEPT$' | grep -vE '^-A (INPUT |OUTPUT |FORWARD |KUBE-)' | head -n 500
done
timeout 3 nft list chains 2>/dev/null | awk '$1 == "table" { t = $2 " " $3 } $1 == "chain" { c = $2 }
	/hook forward .*policy drop/ { print t, c }' | grep -E '^(ip|inet) [A-Za-z0-9_. -]+$' | while read -r family table chain; do
	[ $n = 0 ] || [ "$family $table $chain" != "ip filter FORWARD" ] || continue # iptables has shown it
	frame "forward $n"; echo "nft add rule $family $table $chain"; n=$((n + 1))
	timeout 3 nft list chain "$family" "$table" "$chain" 2>/dev/null | head -n 500
done
