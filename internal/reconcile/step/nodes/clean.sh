# Removes what quorate installed on a host for one cluster. On an adopted host, $found is set; see cleanfound.sh.
#
# $POD_CIDRS: the cluster's pod CIDRs.
# $1: the cluster's name.
# $2: "clean", or "stop" to stop only the services and pods, except for etcd and containerd.
# The rest: what to destroy. SHA-256 digests name the cluster's key files, whose copies are destroyed along with the host's private keys.
# "data" stands for etcd's data, of which there is a snapshot elsewhere.
#
# Otherwise keys, etcd's data and configuration are moved to $AT_KEPT/<UTC time>. The output has lines "kept PATH", "left WHAT" and
# "destroyed WHAT". The marker file is removed last, so the script can be repeated after any interruption.
set -u
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
cluster=$1 mode=$2
shift 2
to_destroy=" $* "
# A container runtime that may have other users stays, with its containers and images.
shared_runtime=
if [ -e $AT_RUNTIME ] || [ -e /var/lib/docker ] || { [ -e /usr/bin/containerd ] && [ ! -e $AT_BIN/containerd ]; }; then shared_runtime=yes; fi
marker=$AT_MARKER bin=$AT_BIN
kubelet=$UNIT_KUBELET.service containerd=$UNIT_CONTAINERD.service etcd=$UNIT_ETCD.service
held=$AT_CONTAINERD_ROOT
if [ -f $AT_RUNTIME ]; then # the socket is named after the unit: containerd or crio
	sock=$(grep '^unix:' $AT_RUNTIME)
	containerd=$(basename "$sock" .sock).service
	[ "$containerd" = $UNIT_CONTAINERD.service ] || held="what ${containerd%.service} holds"
fi

die() {
	echo "$1" >&2
	exit 1
}

# managed_units: lists the units that quorate wrote for this cluster.
managed_units() {
	for f in "$AT_UNITS"/*.service; do
		if [ -f "$f" ] && grep -qxF "X-Quorate=$cluster" "$f"; then basename "$f"; fi
	done
}

# disable_units UNIT...: disables units, and stops them in parallel.
disable_units() {
	[ $# -gt 0 ] || return 0
	systemctl disable -q --no-reload "$@" 2>/dev/null
	systemctl stop "$@" || die "one of these units did not stop: $*"
}

# stop_retired UNIT...: stops load balancers that are still draining after their unit files were removed. A unit that has a file, such as
# that of a package with the same name, is not one of them.
stop_retired() {
	for u; do [ -e "$(systemctl show -p FragmentPath "$u.service" | cut -d= -f2-)" ] || systemctl stop "$u" 2>/dev/null; done
}

# back_up PATH...: moves each to this run's backup directory.
back_up() {
	for p; do
		[ -e "$p" ] || continue
		if [ -z "$kept" ]; then
			mkdir -p -m 700 $AT_KEPT || die "$AT_KEPT cannot be created"
			at=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ) n=1 kept=$at
			while [ -e "$kept" ]; do n=$((n + 1)) kept=$at-$n; done
			echo "kept $kept"
		fi
		mkdir -p -m 700 "$kept" && mkdir -p "$kept${p%/*}" && mv -- "$p" "$kept${p%/*}/" || move_failed "$p" "$kept"
	done
}

# destroy FILE...: overwrites each, as far as the storage allows, and removes it.
destroy() {
	for f; do
		shred -n 1 -u -- "$f" 2>/dev/null || rm -f -- "$f"
		[ ! -e "$f" ] || die "$f cannot be destroyed"
		destroyed=$((destroyed + 1))
	done
}

# must_destroy: succeeds if the digest of stdin is among the script's arguments.
must_destroy() { case $to_destroy in *" $(sha256sum | cut -c 1-64) "*) ;; *) return 1 ;; esac; }

# private DIR: lists the files that contain private keys or an encryption configuration.
private() { grep -rlsE -e '-----BEGIN ([A-Z]+ )?PRIVATE KEY-----' -e 'client-key-data.?:' -e '(^|[{,] *|")kind"?: *.?EncryptionConfiguration' "$1"; }

# is_own_key FILE: succeeds if the file, or the one that it is a backup of, was generated for the cluster. Any other may be the only copy.
is_own_key() {
	[ -z "$found" ] || { is_kubeadm_key "$1"; return; }
	case $1 in *"$AT_ENCRYPTION") return 0 ;; esac
	case ${1##*"$AT_PKI"/} in
	ca.key | sa.key | etcd/*.key | apiserver.key | apiserver-*-client.key | front-proxy-*.key) return 0 ;;
	controller-manager-*.key | scheduler-*.key | kubelet-server.key | kube-proxy-client.key) return 0 ;;
	esac
	case ${1##*"$AT_KUBERNETES"/} in
	admin.conf | super-admin.conf | kubelet.conf | bootstrap-kubelet.conf | controller-manager.conf | scheduler.conf | kube-proxy.conf) ;;
	tmp/* | *.quorate-*) ;;
	*) return 1 ;;
	esac
}

# keys_here: lists the key files to destroy, apart from those in backups.
keys_here() {
	[ -z "$found" ] || { adopted_keys; return; }
	private $AT_KUBERNETES | while IFS= read -r f; do if is_own_key "$f" || must_destroy <"$f"; then echo "$f"; fi; done
}

# destroy_keys: destroys the host's keys, and their copies in backups. A backup with another cluster's CA loses only this cluster's keys.
destroy_keys() {
	destroyed=0
	# A copy under another name, such as admin.conf.bak, gives the same access.
	[ -n "$found" ] || to_destroy=$to_destroy$(keys_here | while IFS= read -r f; do sha256sum <"$f"; done | cut -c 1-64 | tr '\n' ' ')
	while IFS= read -r f; do [ -z "$f" ] || destroy "$f"; done <<-END
		$(keys_here)
	END
	for k in $AT_KEPT/* $AT_STATE/backup/hosts/*; do # the latter if an archive of keys was unpacked here
		own=no
		[ -e "$k$AT_CA_CERT" ] && ! must_destroy <"$k$AT_CA_CERT" || own=yes
		while IFS= read -r f; do
			[ -n "$f" ] || continue
			if [ $own = yes ] && is_own_key "$f" || must_destroy <"$f"; then destroy "$f"; fi
		done <<-END
			$(private "$k$AT_KUBERNETES"; case $AT_PKI in ($AT_KUBERNETES/*) ;; (*) private "$k$AT_PKI" ;; esac)
		END
	done
	for f in $AT_SNAPSHOTS/*.keys.tar; do
		[ -f "$f" ] || continue
		if tar -xOf "$f" "${AT_CA_KEY#/}" 2>/dev/null | must_destroy; then destroy "$f"; else echo "left $f: it holds other keys"; fi
	done
	[ $destroyed = 0 ] || echo "destroyed $destroyed files with keys"
}

# report_keys: reports the keys that were backed up rather than destroyed. On an adopted host, report_leftovers covers kubeadm's directory.
report_keys() {
	{ [ -n "$found" ] || private "$kept$AT_KUBERNETES"; private "$kept$AT_CONFIG"; private "$kept$AT_PROGRAMS"; } |
		sed 's/.*/left &, a key that may be the only copy: destroy it if you no longer need it/'
}

# remove_copies: removes the services' copies of root-owned files, and the users that quorate created for them.
remove_copies() {
	for u in $UNIT_ETCD $UNIT_API_SERVER $UNIT_CONTROLLER_MANAGER $UNIT_SCHEDULER $UNIT_FRONT_DOOR $UNIT_BALANCER $USER_DOORS; do
		if [ -d "$AT_STATE/$u" ]; then
			find "$AT_STATE/$u" -xdev -type f -exec shred -n 1 -u -- {} + 2>/dev/null
			rm -rf "${AT_STATE:?}/$u" || die "$AT_STATE/$u cannot be removed"
		fi
		case $(getent passwd "$u") in *:quorate:*) userdel "$u" || echo "left the user $u" ;; esac
	done
}

# remove_managed PATH...: removes the files whose header says that quorate wrote them.
remove_managed() {
	for p; do
		[ -f "$p" ] || continue
		if head -n 1 "$p" | grep -q 'Written by quorate'; then rm -f -- "$p"; else echo "left $p, which quorate did not write"; fi
	done
}

# pods: lists the processes of pods, and their containerd shims. The host may itself run in a pod, so only processes that are nested deeper
# in kubepods cgroups than PID 1 count.
pods() {
	base=$(grep -o kubepods /proc/1/cgroup | wc -l)
	grep -s -H kubepods /proc/[0-9]*/cgroup |
		awk -F/ -v base="$base" '{ n[$3] += gsub(/kubepods/, "") } END { for (p in n) if (n[p] > base) print p }'
	for f in $(grep -s -a -l containerd-shim-runc-v2 /proc/[0-9]*/cmdline); do
		if tr '\0' ' ' 2>/dev/null <"$f" | grep -q '^[^ ]*containerd-shim-runc-v2 .*-namespace k8s.io '; then echo "$f" | cut -d/ -f3; fi
	done
}

# thaw PID...: with cgroup v1, a frozen process outlives SIGKILL. runc leaves one behind if it is interrupted while it creates a container.
thaw() {
	for p; do
		group=$(sed -n 's/^[0-9]*:freezer://p' /proc/$p/cgroup 2>/dev/null)
		while [ "${group#*kubepods}" != "$group" ]; do
			echo THAWED 2>/dev/null >"/sys/fs/cgroup/freezer$group/freezer.state"
			group=${group%/*}
		done
	done
}

@FOUND@
remove_pods() {
	if [ -n "$crictl$dockershim" ] && { [ -n "$docker$dockershim" ] || systemctl is-active -q $containerd; }; then
		# In "stop" mode, etcd's static pod keeps running, as its unit would.
		stay=
		[ "$mode" = clean ] || stay=$(static_pods $UNIT_ETCD 2>/dev/null) || return 0
		all=$(all_pods 2>/dev/null | grep -vxF "$stay")
		[ -z "$all" ] || delete_pods $all >/dev/null 2>&1 || true
	fi
	[ "$mode" = clean ] || return 0
	if managed_units | grep -xF $containerd >/dev/null; then systemctl stop $containerd || die "$containerd does not stop"; fi
	for s in TERM KILL KILL; do
		list=$(pods)
		[ -n "$list" ] || return 0
		kill -s $s $list 2>/dev/null
		thaw $list
		for i in 1 2 3 4 5 6 7 8 9 10; do
			[ -n "$(pods)" ] || return 0
			sleep 0.3
		done
	done
	die "pod processes did not exit: $(pods | tr '\n' ' ')"
}

owner=$(cat $marker 2>/dev/null)
[ -z "$owner" ] || [ "$owner" = "$cluster" ] || die "this host belongs to the cluster \"$owner\" and not to \"$cluster\"; nothing was changed"
if [ -z "$owner" ] && [ -z "$(managed_units)" ]; then
	echo "left everything: nothing of quorate runs here$([ ! -d $AT_KEPT ] || echo ", and what it held before is in $AT_KEPT")"
	exit 0
fi

[ ! -e $AT_KEEP_CONFIG ] || remove_timer

# Stop the transient units of earlier runs, except the one that runs this script.
for f in /run/systemd/transient/quorate-*.service /run/systemd/system/quorate-*.service; do # the latter with systemd 219
	u=$(basename "$f")
	if [ -f "$f" ] && [ "$u" != quorate-clean.service ]; then systemctl stop "$u" 2>/dev/null; fi
done

# Stop the kubelet first, so that it restarts no container. etcd and containerd keep running for now.
[ -z "$found" ] || check_stoppable
units=$(managed_units)
soon=$(echo "$units" | grep -vxF -e $etcd -e $containerd -e $kubelet)
late=$(echo "$units" | grep -xF -e $etcd -e $containerd)
if { [ -n "$found" ] && systemctl cat $kubelet >/dev/null 2>&1; } || echo "$units" | grep -qxF $kubelet; then disable_units $kubelet; fi
[ -z "$found" ] || report_manifests
if [ "$mode" = stop ]; then # the kubelet would run these pods if it started again
	kept=
	for f in $AT_MANIFESTS/*.yaml; do
		case $f in */$UNIT_ETCD.yaml) ;; *) back_up "$f" ;; esac
	done
fi
@KUBE_VIP@
disable_units $soon
remove_pods
[ "$mode" = clean ] || exit 0
[ -z "$found" ] || forget_pods

disable_units $late
stop_etcd_unit
for f in $(for p in $(pidof etcd); do echo /proc/$p/fd/*; done); do
	[ ! "$f" -ef $AT_ETCD_DATA/member/snap/db ] ||
		die "an etcd that quorate does not manage uses $AT_ETCD_DATA, which is about to be moved: stop it, then run the same command again"
done
stop_retired $UNIT_FRONT_DOOR $UNIT_BALANCER $UNIT_HAPROXY $UNIT_KEEPALIVED
# A moved root directory may hold other data as well, and not every host's kubelet may use it.
moved=
[ $AT_KUBELET_DATA = $AT_KUBELET ] || [ ! -d $AT_KUBELET_DATA/plugins_registry ] || moved=$AT_KUBELET_DATA
for d in $AT_KUBELET $moved; do release $d/pods; release $d/plugins; done
[ -n "$found$shared_runtime" ] || { release $AT_CONTAINERD_STATE; release $AT_CONTAINERD_ROOT; }
systemctl stop kubepods.slice 2>/dev/null
for n in /run/netns/cni-*; do
	[ -e "$n" ] && [ -z "$found$shared_runtime" ] || continue # they may belong to other containers
	umount "$n" 2>/dev/null
	rm -f "$n"
done

# Remove packet filter rules, interfaces and routes.
[ ! -x $bin/kube-proxy ] || timeout 30 $bin/kube-proxy --cleanup >/dev/null 2>&1
for f in 'ip kube-proxy' 'ip6 kube-proxy' 'inet quorate_apiserver' 'inet quorate_etcd' \
	'ip quorate_failover' 'ip6 quorate_failover' 'ip quorate_redirect' 'ip6 quorate_redirect'; do nft delete table $f 2>/dev/null; done
@FENCE@
plugin_links ${POD_CIDRS:-}
chains iptables
chains ip6tables
plugin_sets
clean_ipvs
if [ -z "$found" ]; then
	:
@LEFTOVERS@
fi

# Destroy or back up keys, data and configuration.
kept= configuration=$AT_KUBERNETES
[ -z "$found" ] || configuration=${kubeadm_files:?}
for d in $configuration; do require_unmounted $d /; done
case $to_destroy in *[0-9a-f]*) destroy_keys ;; esac
case $to_destroy in *" data "*)
	if [ -d $AT_ETCD_DATA/member ]; then
		find $AT_ETCD_LOG -xdev -type f \( -name '*.wal' -o -name '*.tmp' \) -exec shred -n 1 -u -- {} + 2>/dev/null
		find $AT_ETCD_DATA/member -xdev -type f -exec shred -n 1 -u -- {} + 2>/dev/null
		rm -rf $AT_ETCD_DATA/member || die "$AT_ETCD_DATA/member cannot be destroyed"
		echo "destroyed etcd's data"
	fi
	destroy_history || die "$AT_HISTORY_DIR cannot be destroyed"
	;;
esac
case $(getent passwd $UNIT_ETCD) in *:quorate:*) # that user is about to be deleted
	[ ! -d $AT_ETCD_DATA ] || chown -R --from=$UNIT_ETCD root:root $AT_ETCD_DATA ;;
esac
back_up $configuration
back_up $AT_ETCD_DATA/member $AT_ETCD_DATA/.quorate-old $AT_HISTORY_DIR
back_up $AT_ETCD_LOG/*.wal
back_up_etcd_unit
plugin_files
remove_copies
remove_pull_settings
rm -rf $AT_ETCD_DATA/.quorate-new $AT_ETCD_DATA/.quorate-recovery-* $AT_RESTORE
remove_if_empty $AT_ETCD_DATA

# Remove everything else.
remove_managed $AT_NAMES_HOOK
prune "${AT_NAMES_HOOK%/*}" 1
for u in $units; do rm -f "$AT_UNITS/$u"; done
systemctl daemon-reload
for u in $units; do systemctl reset-failed -q "$u" 2>/dev/null; done
empty_kubelet
[ -z "$dockershim" ] || rm -rf @DOCKERSHIM@ # the host may rejoin with another runtime
if [ -n "$moved" ]; then
	for f in cpu_manager memory_manager dra_manager allocated_pods actuated_pods; do rm -f "$moved/${f}_state"; done
	for d in pods plugins pod-resources plugins_registry; do empty "$moved/$d"; done
fi
if [ -n "$found" ]; then :; elif [ -n "$shared_runtime" ]; then echo "left $held: the host's own containers and images are there"; else
	empty $AT_CONTAINERD_ROOT
	empty $AT_CONTAINERD_STATE
fi
[ ! -e $AT_RUNTIME ] || find $AT_CNI_OTHERS -lname "$AT_CNI_BIN/*" -delete 2>/dev/null
for f in $AT_COMMANDS/* $AT_OPT_COMMANDS/*; do case $(readlink "$f") in $AT_VERSIONS/*) rm -f "$f" ;; esac; done
rmdir $AT_OPT_COMMANDS 2>/dev/null
[ -n "$found" ] || rm -rf $AT_KUBE_PROXY
back_up_others $AT_CONFIG $AT_PROGRAMS
case $to_destroy in *[0-9a-f]*) [ -z "$kept" ] || report_keys ;; esac
rm -rf $AT_PROGRAMS $AT_STORE $AT_LAST_WORKING $AT_POD_LOGS $AT_CONTAINER_LOGS \
	$AT_STAGE $AT_ETCD_BOOTSTRAP $AT_ROUTES_RUN $AT_HAPROXY_RUN $AT_KEEPALIVED_RUN $AT_FRONT_DOOR_RUN ${AT_BALANCER_LEAVING%/*} $AT_API_SERVER_RUN \
	$AT_CNI_STATE/networks/quorate $AT_CNI_STATE/results/quorate-* $AT_CONFLIST
if [ -n "$found" ]; then
	report_leftovers
	report_remaining_keys
else
	if [ -z "$(mounts $AT_API_SERVER_LOGS /)" ]; then back_up $AT_API_SERVER_LOGS; else echo "left $AT_API_SERVER_LOGS: it has a mount"; fi
	for d in $AT_CNI_STATE/networks $AT_CNI_STATE/results $AT_CNI_STATE/cache $AT_CNI_STATE \
		$AT_CONTAINERD_OPT/bin $AT_CONTAINERD_OPT/lib $AT_CONTAINERD_OPT; do rmdir "$d" 2>/dev/null; done
	report_cni
	[ -n "$shared_runtime" ] || prune $AT_CNI_CONF 2 # containerd exits when the directory that it watches is removed
	prune $AT_VOLUME_PLUGINS 4
	[ -e $AT_RUNTIME ] || remove_managed $AT_CONTAINERD_CONFIG
	remove_managed $AT_MODULES $AT_SYSCTLS $AT_SYSCTLS_LAST $AT_CRICTL
	rmdir "${AT_CONTAINERD_CONFIG%/*}" 2>/dev/null
fi
if grep -q '^# BEGIN quorate' /etc/hosts; then
	# If the block has no END line, remove only its BEGIN line, because the rest may be the user's.
	new=/etc/.quorate-hosts
	rm -f $new
	cp -p /etc/hosts $new && awk '
		/^# BEGIN quorate[ \t]*$/ && !held { held = 1; n = 0; next }
		held && /^# END quorate[ \t]*$/ { held = 0; next }
		held { lines[n++] = $0; next }
		{ print }
		END { if (held) for (i = 0; i < n; i++) print lines[i] }' /etc/hosts >$new &&
		{ mv -f $new /etc/hosts 2>/dev/null || { cat $new >/etc/hosts && rm -f $new; }; } || die "the block in /etc/hosts cannot be removed"
fi
remove_sandbox_leftovers /tmp
sync
# Remove these two files last. After an interruption, the next run needs them to resume, and to spare the host's own runtime.
find "$AT_CONFIG" -mindepth 1 ! -path "$marker" ! -path "$AT_RUNTIME" -delete 2>/dev/null
rm -f "$marker" "$AT_RUNTIME"
rm -rf "$AT_CONFIG"
exit 0
