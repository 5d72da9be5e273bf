# The part of clean.sh that removes a CNI plugin's state, which the plugin recreates when the host joins a cluster. If it stayed, pods that
# start before the plugin would get addresses from the node's former pod CIDR.

# plugin_files: backs up the CNI configuration of known plugins, and removes their state and credentials.
plugin_files() {
	for f in "$AT_CNI_CONF"/*.conf "$AT_CNI_CONF"/*.conflist; do
		grep -qsE '"type": *"(flannel|calico|cilium-cni|weave-net|antrea)"' "$f" || continue
		# Address allocations are stored under the network's name.
		for n in $(sed -nE 's/.*"name": *"([[:alnum:]][[:alnum:]._-]*)".*/\1/p' "$f"); do
			rm -rf "${AT_CNI_STATE:?}/networks/$n" "$AT_CNI_STATE/results/$n"-*
		done
		back_up "$f"
	done
	rm -rf "$AT_CNI_CONF/calico-kubeconfig" "${AT_CNI_STATE:?}/flannel" "$AT_FLANNEL" "$AT_CALICO/nodename"
}

uses_calico() { grep -qsE '"type": *"calico"' "$AT_CNI_CONF"/*; }

# plugin_links [POD_CIDR...]: removes the interfaces and routes of flannel and Calico. Their configuration tells whether they were in use.
plugin_links() {
	if grep -qsE '"type": *"flannel"' "$AT_CNI_CONF"/*; then
		for l in cni0 flannel.1 flannel-v6.1 flannel-wg flannel-wg-v6; do ip link delete $l; done
		for f in 'ip flannel-ipv4' 'ip6 flannel-ipv6'; do nft delete table $f; done
	fi
	if uses_calico; then
		for l in vxlan.calico vxlan-v6.calico wireguard.cali wg-v6.cali; do ip link delete $l; done
		ip route flush dev tunl0
		ip address flush dev tunl0
		for v in -4 -6; do
			for p in bird 80; do # the routing protocols of BIRD and Felix
				ip $v route flush type blackhole proto $p # the node's address blocks
				# The host's own connectivity may depend on BGP routes to other destinations.
				for cidr; do ip $v route flush root "$cidr" proto $p; done
				[ -z "$(ip $v route show proto $p)" ] || echo "left routes that may be Calico's: ip $v route show proto $p lists them"
			done
		done
		for f in 'ip calico' 'ip6 calico'; do nft delete table $f; done
	fi
	return 0
} 2>/dev/null

# chains TOOL: deletes the iptables chains of the kubelet, kube-proxy, flannel and Calico.
chains() {
	command -v "$1" >/dev/null || return 0
	for t in raw mangle nat filter; do
		rules=$("$1" -w 5 -t $t -S 2>/dev/null) || continue
		echo "$rules" | sed -nE '/^-A cali-/d; s/^-A (.* (-j (KUBE|FLANNEL|cali)-|--comment "?cali:).*)/-D \1/p' | xargs -r -L 1 "$1" -w 5 -t $t 2>/dev/null
		for verb in -F -X; do
			echo "$rules" | sed -nE 's/^-N ((KUBE|FLANNEL|cali)-[^ ]*)$/\1/p' | while read -r c; do "$1" -w 5 -t $t $verb "$c" 2>/dev/null; done
		done
	done
	return 0
}

# plugin_sets: destroys Calico's IP sets, once no rule refers to them.
plugin_sets() {
	uses_calico || return 0
	if ! sets=$(ipset list -n); then
		echo "left any IP sets of Calico, because ipset is missing or failed (a restart of the host removes them)"
		return 0
	fi
	for pause in 0 1; do # the kernel releases the sets of deleted rules asynchronously
		sleep $pause
		sets=$(for s in $sets; do case $s in (cali[46]*) ipset destroy "$s" || echo "$s" ;; esac; done)
		[ -n "$sets" ] || return 0
	done
	echo "left the IP sets" $sets "(a restart of the host removes them)"
} 2>/dev/null

# report_cni: reports the CNI configuration that remains.
report_cni() {
	for f in "$AT_CNI_CONF"/*; do [ ! -e "$f" ] || echo "left $f, which configures a container network: unless something else uses it, remove it before the host joins a cluster"; done
}
