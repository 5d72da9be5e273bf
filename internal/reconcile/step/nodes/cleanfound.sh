# The part of clean.sh for a host that was adopted from kubeadm, where $found is set. It removes what `kubeadm reset` would, and the kernel
# state of the kubelet and kube-proxy. The container runtime, packages and other files stay, and are reported.

# The kubeconfigs that kubeadm writes, and its directories for manifests, certificates and backups.
kubeadm_files="$AT_MANIFESTS $AT_PKI $AT_KUBERNETES/tmp"
[ "$AT_PKI" = "$AT_KUBERNETES/pki" ] || kubeadm_files="$kubeadm_files $AT_KUBERNETES/pki" # kubeadm join always puts the CA there
for f in admin super-admin kubelet bootstrap-kubelet controller-manager scheduler; do kubeadm_files="$kubeadm_files $AT_CONF/$f.conf"; done

# check_stoppable: exits if etcd or the pods could not be stopped. It runs before any component is stopped.
check_stoppable() {
	if [ "$mode" = clean ] && [ -z "${etcd_unit:-}" ] && ! managed_units | grep -xF $etcd >/dev/null && systemctl is-active -q $etcd; then
		die "$etcd, which quorate did not write, is still running: stop and disable it, then run the same command again"
	fi
	[ -z "$(pods)" ] || {
		[ -n "$crictl$dockershim" ] ||
			die "this host has no crictl for its runtime, so its pods cannot be stopped: install cri-tools, then run the same command again"
		all_pods >/dev/null 2>&1 && return
		[ -z "$dockershim" ] || die "Docker does not respond, so the pods cannot be stopped: start it, then run the same command again"
		die "the container runtime does not respond on $cri, so the pods cannot be stopped: start it, then run the same command again"
	}
}

# forget_pods: removes the runtime's records of pods that were slow to terminate.
forget_pods() {
	[ -n "$crictl$dockershim" ] || return 0
	for i in 1 2 3 4 5; do
		list=$(all_pods 2>/dev/null)
		[ -n "$list" ] || return 0
		delete_pods $list >/dev/null 2>&1 || sleep 1
	done
	echo "left pods that the container runtime does not remove: ${crictl:+crictl rmp}${dockershim:+docker rm} -f" $list
}

# adopted_keys: lists the keys to destroy: those that kubeadm generated for this host, and copies of the cluster's. Others are backed up.
adopted_keys() {
	private "$AT_KUBERNETES/tmp"
	for d in $kubeadm_files $AT_ENCRYPTION; do
		case $d in */tmp) ;; *) private "$d" ;; esac
	done | sort -u | while IFS= read -r f; do if is_kubeadm_key "$f" || must_destroy <"$f"; then echo "$f"; fi; done
}

# report_manifests: reports the static pods that kubeadm did not create, which stop too.
report_manifests() {
	for f in $AT_MANIFESTS/*.yaml $AT_MANIFESTS/*.yml $AT_MANIFESTS/*.json; do
		case $f in
		*/'*'.*) ;;
		*/$UNIT_ETCD.yaml | */$UNIT_API_SERVER.yaml | */$UNIT_CONTROLLER_MANAGER.yaml | */$UNIT_SCHEDULER.yaml) ;;
		*) echo "left the static pod ${f##*/} with no kubelet to run it; its manifest is backed up with the others" ;;
		esac
	done
}

# report_leftovers: reports what remains of the cluster on this host.
report_leftovers() {
	! systemctl cat $kubelet >/dev/null 2>&1 ||
		echo "left the container runtime with its images, and the kubelet and kubeadm packages; the kubelet is disabled"
	for f in "$AT_KUBERNETES"/* "$AT_API_SERVER_LOGS" "$AT_KUBE_PROXY"; do
		if [ -d "$f" ] && [ -z "$(ls -A "$f")" ] || [ ! -e "$f" ]; then continue; fi
		echo "left $f, which kubeadm did not create$([ -z "$(private "$f")" ] || echo "; it contains private keys")"
	done
	case $to_destroy in *[0-9a-f]*) [ -z "$kept" ] || private "$kept$AT_PKI" | sed 's/^/left /; s/$/, a key that kubeadm did not make/' ;; esac
	report_cni
	links=$(ip -o link show 2>/dev/null | sed -nE 's/^[0-9]+: (cni[0-9]+|flannel[.0-9]+|vxlan\.calico|tunl0|cilium_[a-z]+|weave|kube-bridge|kube-ipvs0|nodelocaldns)[@:].*/\1/p')
	[ -z "$links" ] || echo "left the network interfaces" $links "(a restart of the host removes them)"
	for f in /root/.kube/config /home/*/.kube/config; do [ ! -f "$f" ] || echo "left $f, which may still hold a credential for the cluster"; done
}
