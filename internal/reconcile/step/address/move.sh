# Functions for a host whose address changes. They need the layout's variables, stop.sh and configfiles.sh.

# stop_gently NAME: stops a unit, or lets the kubelet terminate a static pod.
stop_gently() {
	k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ) crictl= dockershim=
	if [ -e "$AT_MANIFESTS/$1.yaml" ]; then stop_services "$1"; else no_unit "$1" || systemctl stop "$1.service"; fi
}

stopped_manifests() { for f in "$AT_STOPPED"/*.yaml; do echo "- $f"; done; }

# existing: reads lines "NAME PATH", and prints "NAME MODE OWNER PATH" for each file that exists.
existing() { while read -r n f; do [ ! -f "$f" ] || echo "$n $(stat -L -c '%a %u:%g %n' "$f")"; done; }

# restart_pending: restarts the components in $pending_restarts, except for units that were stopped on purpose. A pod's process is
# terminated, and the kubelet restarts it.
restart_pending() {
	systemctl daemon-reload
	[ -e "${pending_restarts:?}" ] || return 0
	for n in $(sort -u "$pending_restarts"); do
		if no_unit "$n"; then
			for p in $(own_pids "$n"); do kill "$p" || true; done
		elif ! systemctl is-active "$n.service" | grep -qxE 'inactive|unknown'; then
			systemctl reset-failed -q "$n.service" || true
			systemctl restart "$n.service"
		fi
	done
	sleep 1 # an observation does not count a process that has just started
	rm -f "$pending_restarts"
}

forget_stopped() { for f in "$AT_STOPPED"/*.yaml; do [ ! -e "$AT_MANIFESTS/${f##*/}" ] || rm -f "$f"; done; }

finish_move() {
	forget_stopped
	sed -i -e '$a finished' -e '/^restarted$/d' -e '/^finished$/d' $AT_MOVE && sync $AT_MOVE
}

forget_move() {
	forget_stopped
	rm -f $AT_MOVE
}
