# failing_units: prints the component, unit and binary of each enabled Kubernetes or etcd unit that has failed or is waiting to restart.
failing_units() {
	systemctl list-units --plain --no-legend --type=service --state=failed,activating 2>/dev/null | while read -r u l; do
		e=$(systemctl show -p ExecStart "$u" | cut -d= -f2-) e=${e#*path=} e=${e%% *}
		case ${e##*/} in
		kube-apiserver | kube-controller-manager | kube-scheduler | kubelet | kube-proxy | etcd) ! systemctl is-enabled -q "$u" || echo "${e##*/} $u $e" ;;
		esac
	done
}
