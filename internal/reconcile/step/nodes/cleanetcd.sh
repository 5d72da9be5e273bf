# shellcheck shell=sh
# The part of clean.sh for a cluster whose etcd is an adopted systemd unit. The binaries stay.

# A unit of that name may belong to something else. A member has the cluster's etcd CA and uses its data directory.
etcd_unit=
etcd_env=$(systemctl show -p EnvironmentFiles "$UNIT_ETCD.service" | cut -d= -f2- | cut -d' ' -f1)
if [ -e "$AT_ETCD_CA_CERT" ] && { systemctl cat "$UNIT_ETCD.service" && cat /dev/null $etcd_env; } 2>/dev/null |
	tr -s "\"'=:\\\\[:space:]" '\n' | grep -qxF -e "$AT_ETCD_DATA" -e "$AT_ETCD_DATA/"; then
	etcd_unit=yes
fi

stop_etcd_unit() { [ -z "$etcd_unit" ] || disable_units "$etcd"; }

# back_up_etcd_unit: moves aside the member's unit files and etcd's keys. Environment files and directories that are not named after etcd
# may be shared with other services, and stay.
back_up_etcd_unit() {
	# shellcheck disable=SC2046 # one word for each file
	[ -z "$etcd_unit" ] || back_up "$AT_UNITS/$etcd.d" "$AT_UNITS/$etcd" $(echo "$etcd_env" | grep etcd)
	dir=${AT_ETCD_CA_CERT%/*}
	for f in $(private "$dir"); do
		if must_destroy <"$f"; then destroy "$f" && echo "destroyed $f"; fi
	done
	n=$(private "$dir" | wc -l)
	case $dir in *etcd*) back_up "$dir" && dir=$kept$dir ;; esac
	[ "$n" = 0 ] || echo "left $n private keys in $dir, which may still open etcd: destroy them before the machine is used for anything else"
}
