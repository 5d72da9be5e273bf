# shellcheck shell=sh
# Functions that list the configuration files of adopted components, as lines of the form "NAME PATH". NAME is the unit or static pod
# that reads the file, or "-". A file may be listed more than once, and need not exist. They need the layout's variables.

# pending_restarts names the components that must restart because their files have changed. A reboot restarts them too.
pending_restarts=$AT_RUN/pending-restarts

# named_in FILE...: prints the configuration files and kubeconfigs that the files name.
named_in() {
	grep -ohsE -- "(--config(-file)?[= ]+|[- \"{]kubeconfig\"?[=: ]+)[\"']?/[^\"' \\\\,}]+" /dev/null "$@" | sed 's,^[^/]*,,'
}

# component_files NAME...
component_files() {
	for n; do
		unit=$(systemctl show -p FragmentPath -p DropInPaths -p EnvironmentFiles "$n.service" | cut -d= -f2- | tr ' ' '\n' | sed -n '/^\//p')
		named=$(named_in $unit "$AT_MANIFESTS/$n.yaml")
		for f in $unit $named $(named_in $named); do echo "$n $f"; done
	done
}

# shared_files: the hosts file, the administrators' kubeconfigs, and the kubelet's settings that are observed even if it does not read them.
shared_files() {
	for f in /etc/hosts "$AT_CONF"/*.conf "$AT_CONF"/*.kubeconfig "$AT_CONF"/kubelet*.env $AT_KUBELET_FLAGS /etc/default/kubelet \
		/etc/sysconfig/kubelet; do echo "- $f"; done
}
