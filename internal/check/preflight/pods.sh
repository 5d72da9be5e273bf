# Read-only. Prints what of this machine decides whether its pods get a network, and a name server. $CNI: the folder of CNI's configurations.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
frame "cni"; for f in "$CNI"/*; do case $f in *.conf | *.conflist | *.json) [ ! -f "$f" ] || echo "$f" ;; esac; done
frame "cni0"; ip -o -4 addr show dev cni0 2>/dev/null | sed 's/.* inet \([^ ]*\).*/\1/'
frame "plugin-state"; ls "$AT_FLANNEL/subnet.env" 2>/dev/null
frame "networkmanager"; if systemctl is-active -q NetworkManager 2>/dev/null; then echo active; NetworkManager --print-config | grep '^unmanaged-devices'; fi
# Both kinds of iptables filter, whichever of them the plain name means.
for c in iptables iptables-legacy iptables-nft; do
	frame "$c"; timeout 5 $c-save 2>/dev/null | sed -n '/^\*filter/,/^COMMIT/p' | grep -E '^:FORWARD |-j ACCEPT$' | head -n 500
done
frame "nameservers"; awk '$1 == "nameserver" { print $2 } END { print "end" }' "$RESOLV" 2>/dev/null
