# shellcheck shell=sh
# Configuration files are listed as lines of the form "NAME PATH". NAME is the unit or static pod that reads the file, or "-". A file may
# be listed more than once, and need not exist. This needs the layout's variables.

# pending_restarts names the components that must restart because their files have changed. A reboot restarts them too.
pending_restarts=$AT_RUN/pending-restarts

# shared_files: the hosts file, the administrators' kubeconfigs, and the kubelet's settings that are observed even if it does not read them.
shared_files() {
	for f in /etc/hosts "$AT_CONF"/*.conf "$AT_CONF"/*.kubeconfig "$AT_CONF"/kubelet*.env $AT_KUBELET_FLAGS /etc/default/kubelet \
		/etc/sysconfig/kubelet; do echo "- $f"; done
}
