# shellcheck shell=sh
# vip_pids prints the processes of kube-vip that serve the host's control plane.
vip_pids() {
	for p in $(pidof kube-vip); do
		if [ "/proc/$p/ns/net" -ef /proc/1/ns/net ] && grep -qsizxE 'cp_enable=(true|t|1)' "/proc/$p/environ"; then echo "$p"; fi
	done
}

vip_setting() { tr '\0' '\n' <"/proc/$p/environ" | sed -nE "s/^($1)=($2)\$/\\2/p" | grep -m 1 . || echo "$3"; }

# release_vip moves the virtual IP to another node, if kube-vip holds it on this one. kube-vip may exit without releasing its lease or
# its address. So it is suspended until the lease has expired, while the API server goes on serving the address, which is removed last.
release_vip() {
	for p in $(vip_pids); do
		vip=$(vip_setting 'address|vip_address' '.+' '')
		case $vip in *:*) ;; *[!0-9.]*) vip=$(getent ahosts "$vip" | awk '{ print $1; exit }') ;; esac
		vip_held=$(ip -o addr show to "$vip" 2>/dev/null | awk '$2 != "kube-ipvs0" { print $4, "dev", $2; exit }')
		[ -n "$vip" ] && [ -n "$vip_held" ] && kill -STOP "$p" || continue
		# A candidate polls at up to 2.2 times the retry period: once to see the last renewal, and once after the lease has expired.
		sleep $(($(vip_setting vip_leaseduration '[1-9][0-9]?' 15) + 5 * $(vip_setting vip_retryperiod '[1-9]' 2)))
		{ kill "$p" && kill -CONT "$p" && timeout 10 tail -s 0.1 --pid="$p" -f /dev/null; } || true
		# shellcheck disable=SC2086 # an address and its interface
		ip addr del $vip_held 2>/dev/null || true
	done
}
