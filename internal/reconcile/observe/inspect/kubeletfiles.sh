# Prints which files the kubelet has lost, on a host where it has run. kubeadm reset leaves the directory of the pods' logs.
frame "kubelet-files"
if [ -n "${KUBELET_FILES:-}" ] && [ -d $AT_POD_LOGS ] && unit_file $UNIT_KUBELET.service; then
	echo "ran yes"
	set --
	for f in $AT_KUBELET_CONF $AT_KUBELET_CONFIG ${AT_KUBELET_CLIENT%/*}; do [ -s $f ] || [ -d $f ] || set -- "$@" $f; done
	if [ $# != 0 ]; then
		# A missing file counts only if the unit, its environment files or the kubeconfig refer to it.
		v=$(systemctl cat $UNIT_KUBELET.service 2>/dev/null)
		list=$(echo "$v" | sed -n 's/^EnvironmentFile=-\{0,1\}//p')
		v=$(echo "$v" | cat - $list $AT_KUBELET_CONF 2>/dev/null | grep -v '^[[:space:]]*#')
		for f; do case $v in *[!A-Za-z0-9_]"$f"*) echo "lost $f" ;; esac; done
		# An installer may keep the kubelet's flags and configuration in files of its own.
		case $v in *--kubeconfig*) list=$(echo "$v" | sed -n 's/.*--config[= ]\(\/[^ "\\]*\).*/\1/p' | tail -n 1) ;; esac
		for f in $list; do case $f in "$AT_KUBERNETES"/*) [ -e "$f" ] || echo "custom $f" ;; esac; done
		[ -e $AT_KUBELET_FLAGS ] || for n in docker.service cri-docker.socket cri-docker.service; do
			! systemctl is-active -q $n || echo "runtime ${n%.*}"
		done
	fi
fi
