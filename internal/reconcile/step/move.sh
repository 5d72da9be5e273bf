# Functions for a host whose address changes. They need the layout's variables, and stop_gently needs stop.sh.

# stop_gently NAME: stops a unit, or lets the kubelet terminate a static pod.
stop_gently() {
	k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ) crictl=
	if [ -e "$AT_MANIFESTS/$1.yaml" ]; then stop_services "$1"; else no_unit "$1" || systemctl stop "$1.service"; fi
}

# list FILE...: prints the mode, owner and path of those that exist.
list() { for f; do [ ! -f "$f" ] || stat -L -c '%a %U:%G %n' "$f"; done; }

stopped_manifests() { list "$AT_STOPPED"/*.yaml; }

adopted_files() {
	list "$AT_CONF"/*.conf "$AT_CONF"/kubelet*.env $AT_KUBELET_FLAGS $AT_KUBELET_CONFIG /etc/default/kubelet /etc/sysconfig/kubelet \
		"$AT_UNITS/$UNIT_KUBELET.service" "$AT_UNITS/$UNIT_KUBELET.service.d"/*.conf
}

forget_move() {
	for f in "$AT_STOPPED"/*.yaml; do [ ! -e "$AT_MANIFESTS/${f##*/}" ] || rm -f "$f"; done
	rm -f $AT_MOVE
}
