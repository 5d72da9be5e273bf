# Read-only. Prints the host settings that affect pod networking and DNS. $CNI: the CNI configuration directory; $RESOLV: see facts.sh.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
frame "cni"; for f in "$CNI"/*; do case $f in *.conf | *.conflist | *.json) [ ! -f "$f" ] || echo "$f" ;; esac; done
frame "cni0"; ip -o -4 addr show dev cni0 2>/dev/null | sed 's/.* inet \([^ ]*\).*/\1/'
frame "plugin-state"; ls "$AT_FLANNEL/subnet.env" 2>/dev/null
frame "networkmanager"; if systemctl is-active -q NetworkManager 2>/dev/null; then echo active; NetworkManager --print-config | grep '^unmanaged-devices'; fi
# The rules of both iptables backends apply, whichever one the iptables command uses.
for c in iptables iptables-legacy iptables-nft; do
	frame "$c"; timeout 5 $c-save 2>/dev/null | sed -n '/^\*filter/,/^COMMIT/p' | grep -E '^:FORWARD |-j ACCEPT$' | head -n 500
done
frame "nameservers"; awk '$1 == "nameserver" { print $2 } END { print "end" }' "$RESOLV" 2>/dev/null
