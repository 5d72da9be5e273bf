# clean_ipvs: removes what kube-proxy leaves in IPVS mode, once its iptables rules are gone. As long as kube-ipvs0 exists, the host responds
# for the external addresses of Services. Virtual servers may be another program's unless they have such an address, or a
# port that kube-proxy's IP sets list as a node port for their protocol.
clean_ipvs() {
	ip link show kube-ipvs0 >/dev/null || return 0
	service_ips=" $(ip -o addr show dev kube-ipvs0 | awk '{ sub("/.*", "", $4); printf "%s [%s] ", $4, $4 }')"
	ipvsadm -S -n | while read -r verb protocol server _; do
		[ "$verb" = -A ] && [ "$protocol" != -f ] || continue
		case $service_ips in
		*" ${server%:*} "*) ;;
		*) is_node_port "$protocol" "$server" || continue ;;
		esac
		ipvsadm -D "$protocol" "$server"
	done
	if [ "$(grep -c '' /proc/net/ip_vs)" -gt 3 ]; then
		echo "left IPVS rules: if nothing else uses IPVS, ipvsadm --clear removes them, as does a restart of the host"
	fi
	sleep 1 # the kernel releases the sets of deleted rules asynchronously
	for s in $(ipset list -n | grep '^KUBE-'); do ipset destroy "$s" || echo "left the IP set $s"; done
	command -v ipset >/dev/null || echo "left kube-proxy's IP sets, because ipset is not installed (a restart of the host removes them)"
	ip link delete kube-ipvs0
	return 0
} 2>/dev/null

# is_node_port PROTOCOL ADDRESS:PORT, as ipvsadm prints them.
is_node_port() {
	case $2 in \[*) node_ports=KUBE-6-NODE-PORT ;; *) node_ports=KUBE-NODE-PORT ;; esac
	case $1 in
	-t) ipset -q test $node_ports-TCP "${2##*:}" ;;
	-u) ipset -q test $node_ports-UDP "${2##*:}" ;;
	*) ipset -q test $node_ports-SCTP-HASH "$(echo "${2%:*}" | tr -d '[]'),sctp:${2##*:}" ;;
	esac
}
