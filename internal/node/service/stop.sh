# stop_services NAME...: stops units and static pods. An API server is killed, because its etcd is about to stop and a graceful shutdown
# would then take a minute. A static pod's manifest is moved below the backup directory $k, which the caller sets, and a link in
# $AT_STOPPED points to it. Needs the layout's variables.
stop_services() {
	units=
	forget_pods "$@" || return 1
	for n; do
		if [ -e "$AT_MANIFESTS/$n.yaml" ]; then
			move_manifest_aside "$n" && remove_pods "$n" || return 1
		elif no_unit "$n"; then
			remove_pods "$n" || return 1 # an interrupted run has already moved its manifest
		else
			[ "$n" != "$UNIT_API_SERVER" ] || systemctl kill -s KILL "$n.service" || true
			units="$units $n.service"
		fi
	done
	[ -z "$units" ] || systemctl stop $units
}

move_manifest_aside() {
	mkdir -p -m 700 "$AT_KEPT" && mkdir -p "${k:?}$AT_MANIFESTS" "$AT_STOPPED" &&
		ln -sfn "$k$AT_MANIFESTS/$1.yaml" "$AT_STOPPED/$1.yaml" && mv "$AT_MANIFESTS/$1.yaml" "$k$AT_MANIFESTS/"
}

# forget_pods NAME...: restarts a kubelet that has just started, without these manifests. It may be about to create their pods, and
# deletes no pod until it has reached the API.
forget_pods() {
	began=$(systemctl show -p ActiveEnterTimestampMonotonic "$UNIT_KUBELET.service" | cut -d= -f2-) # in µs
	read -r booted _ </proc/uptime
	[ -n "$crictl$dockershim" ] && [ "${began:-0}" != 0 ] && [ $((${booted%.*} - began / 1000000)) -lt 60 ] || return 0
	moved=
	for n; do [ ! -e "$AT_MANIFESTS/$n.yaml" ] || { move_manifest_aside "$n" && moved=yes; } || return 1; done
	[ -z "$moved" ] || systemctl try-restart "$UNIT_KUBELET.service"
}

# no_unit NAME: succeeds if systemd has no such unit, not even a running one whose file was deleted.
no_unit() {
	[ "$(systemctl show -p LoadState "$1.service")" = LoadState=not-found ] || return 1
	case $(systemctl show -p ActiveState "$1.service") in ActiveState=inactive | ActiveState=failed) ;; *) return 1 ;; esac
}

# remove_pods NAME: removes the static pods of a manifest that was moved away. The kubelet removes them concurrently, so a pod may
# disappear before this script gets to it.
remove_pods() {
	tries=0
	if [ -z "$crictl$dockershim" ]; then # wait for the kubelet to stop them
		while own_pids "$1" >/dev/null; do
			tries=$((tries + 1))
			[ $tries -le 90 ] || { echo "$1 does not stop: the kubelet is not running, or this host needs crictl (cri-tools)" >&2; return 1; }
			sleep 1
		done
		return 0
	fi
	while pods=$(static_pods "$1") || return 1 && [ -n "$pods" ]; do
		if output=$(delete_pods $pods 2>&1); then continue; fi
		tries=$((tries + 1))
		if [ $tries -gt 20 ]; then
			echo "$output" >&2
			return 1
		fi
		sleep 1
	done
}

# service_state NAME: prints "static pod" if there is a manifest, and otherwise the unit's active state.
service_state() {
	if [ -e "$AT_MANIFESTS/$1.yaml" ]; then echo "static pod"; else systemctl is-active "$1.service" || true; fi
}

