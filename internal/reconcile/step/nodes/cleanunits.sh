# Removes a host with adopted systemd units from its cluster. The arguments and the output are those of clean.sh.
#
# The units are stopped and disabled. Their files, kubeconfigs and keys are moved to $AT_KEPT/<UTC time>. Binaries, logs, the container
# runtime and its images stay. The marker file is removed last, so the script can be repeated after any interruption.
# See secretVariables for $secrets and $secrets_in_use.
set -u
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
cluster=$1 mode=$2
shift 2
to_destroy=" $* " kept= destroyed=0

die() {
	echo "$1" >&2
	exit 1
}

# back_up PATH...: moves each to this run's backup directory.
back_up() {
	for p; do
		[ -e "$p" ] || continue
		if [ -z "$kept" ]; then
			kept=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)
			mkdir -p -m 700 $AT_KEPT || die "$AT_KEPT cannot be created"
			echo "kept $kept"
		fi
		mkdir -p -m 700 "$kept" && mkdir -p "$kept${p%/*}" && mv -- "$p" "$kept${p%/*}/" || move_failed "$p" "$kept"
	done
}

# disable_units UNIT...: stops and disables those that exist.
disable_units() {
	for u; do
		systemctl cat "$u.service" >/dev/null 2>&1 || continue
		systemctl disable -q "$u.service" 2>/dev/null
		systemctl stop "$u.service" || die "$u does not stop"
	done
}

a_key='PRIVATE KEY-----|client-key-data.?:|(^|[{,] *|")kind"?: *.?EncryptionConfig'

# with_keys PATH...: lists the text files at or below these paths that have a private key or an encryption key.
with_keys() { grep -rlsIE -D skip -e "$a_key" "$@" | sort -u; }

owner=$(cat $AT_MARKER 2>/dev/null)
[ -z "$owner" ] || [ "$owner" = "$cluster" ] || die "this host belongs to the cluster \"$owner\" and not to \"$cluster\"; nothing was changed"
[ -n "$owner" ] || { echo "left everything: the host has no marker file for this cluster"; exit 0; }

[ ! -e $AT_KEEP_CONFIG ] || remove_timer
disable_units $UNIT_CONTROLLER_MANAGER $UNIT_SCHEDULER $UNIT_API_SERVER $UNIT_KUBELET $UNIT_KUBE_PROXY $UNIT_FRONT_DOOR
[ "$mode" = clean ] || exit 0
disable_units $UNIT_ETCD

# Destroy every copy of the cluster's keys in its directories.
case $to_destroy in *[0-9a-f]*)
	for f in $(with_keys $AT_KUBERNETES $AT_PKI $AT_KEPT $AT_CA_KEY $AT_ETCD_CA_KEY $AT_FRONT_PROXY_CA_KEY $AT_SA_KEY $AT_ENCRYPTION \
		${secrets:-}); do
		[ -f "$f" ] && [ ! -L "$f" ] || continue
		case $to_destroy in *" $(sha256sum <"$f" | cut -c 1-64) "*) ;; *) continue ;; esac
		shred -n 1 -u -- "$f" 2>/dev/null || rm -f -- "$f"
		[ ! -e "$f" ] || die "$f cannot be destroyed"
		destroyed=$((destroyed + 1))
	done
	[ $destroyed = 0 ] || echo "destroyed $destroyed files with the cluster's keys"
	;;
esac
case $to_destroy in *" data "*)
	if [ -d $AT_ETCD_DATA/member ]; then
		find $AT_ETCD_LOG -maxdepth 1 -type f \( -name '*.wal' -o -name '*.tmp' \) -exec shred -n 1 -u -- {} + 2>/dev/null
		find $AT_ETCD_DATA/member -xdev -type f -exec shred -n 1 -u -- {} + 2>/dev/null
		rm -rf $AT_ETCD_DATA/member || die "$AT_ETCD_DATA/member cannot be destroyed"
		echo "destroyed etcd's data"
	fi
	destroy_history || die "$AT_HISTORY_DIR cannot be destroyed"
	;;
esac
for f in $AT_ETCD_LOG/*.wal; do back_up "$f"; done
back_up $AT_ETCD_DATA/member $AT_ETCD_DATA/.quorate-old $AT_ETCD_LOG/.quorate-old $AT_HISTORY_DIR

# Move aside the credentials for the cluster, and then the unit files that lead to them.
for f in ${secrets:-}; do case " ${secrets_in_use:-} " in *" $f "*) ;; *) back_up "$f" ;; esac; done
for u in $UNIT_CONTROLLER_MANAGER $UNIT_SCHEDULER $UNIT_API_SERVER $UNIT_KUBELET $UNIT_KUBE_PROXY $UNIT_ETCD $UNIT_FRONT_DOOR; do
	back_up "$AT_UNITS/$u.service" "$AT_UNITS/$u.service.d"
done
back_up_others $AT_CONFIG
remove_pull_settings
rm -f $AT_NAMES_HOOK $AT_NAMES_UNIT
@FENCE@
rm -rf $AT_VERSIONS $AT_STORE # binaries that upgrades have installed
systemctl daemon-reload
for f in $(with_keys $AT_KUBERNETES $AT_PKI) $AT_KUBELET_CONF; do back_up "$f"; done
[ -z "$kept" ] || n=$(with_keys "$kept" | wc -l)
[ "${n:-0}" = 0 ] || echo "left $n files in $kept with keys that still give access to the cluster: destroy them before you dispose of the machine"

# Name every key that remains where keys are usually kept.
search="/etc /root /home /opt /srv"
for f in $AT_ETCD_CA_CERT $AT_KUBELET_CLIENT ${secrets:-} ${secrets_in_use:-}; do search="$search ${f%/*}"; done
remaining=$(timeout 60 find -H $search -xdev -maxdepth 5 \( -name .ssh -o -name 'ssh_host_*' \) -prune -o \
	-type f -size -64k -exec grep -lsIE -e "$a_key" {} + 2>/dev/null)
[ $? != 124 ] || echo "left any keys that a search did not find within a minute"
echo "$remaining" | sort -u | sed -n 's/..*/left &, which may contain a key: check it before you dispose of the machine/p'

for f in $AT_KUBERNETES $AT_ETCD_DATA /root/.kube/config /home/*/.kube/config; do [ ! -e "$f" ] || echo "left $f"; done
! systemctl is-active -q $UNIT_CONTAINERD.service || echo "left the container runtime and its running containers"
! ip link show kube-ipvs0 >/dev/null 2>&1 || echo "left kube-ipvs0 with the addresses of Services, and IPVS rules (a restart of the host removes them)"
nft delete table inet quorate_apiserver 2>/dev/null
sync
find "$AT_CONFIG" -mindepth 1 ! -path $AT_MARKER -delete 2>/dev/null
rm -rf "$AT_CONFIG"
exit 0
