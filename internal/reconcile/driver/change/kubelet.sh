# shellcheck shell=sh
# Replaces files of the kubelet and restarts it. Once it has stayed up for $trial seconds, the script creates the file "up" in $signals, and
# waits for quorate to create "accepted" there. quorate may create "rejected" at any time. Unless the settings are accepted, the old files
# are restored and the exit status is 1.
# The arguments are the files; the new content of each is at the same path below $stage. Prints the directory of the backups.
# It first rolls back a change that was cut short. Without arguments, that is all it does.
stage=$AT_STAGE/kubelet-settings signals=$AT_RUN/kubelet-trial unit=$UNIT_KUBELET.service

# put FROM TO: replaces a file's content atomically, and keeps its attributes.
put() {
	to=$(readlink -f "$2")
	cmp -s "$1" "$to" || { cp -a "$to" "$to.quorate" && cat "$1" >"$to.quorate" && sync "$to.quorate" && mv -f "$to.quorate" "$to"; }
}
restart() {
	systemctl daemon-reload
	systemctl reset-failed "$unit" 2>/dev/null || true
	timeout 40 systemctl restart "$unit"
}
main_pid() { systemctl show -p MainPID "$unit" | cut -d = -f 2; }
# $AT_KUBELET_ROLLBACK has the directory of the backups, and then the files.
roll_back() {
	[ -e "$AT_KUBELET_ROLLBACK" ] || return 0
	{
		read -r from
		while IFS= read -r f; do put "$from$f" "$f" || exit 2; done
	} <"$AT_KUBELET_ROLLBACK"
	restart || exit 2
	rm "$AT_KUBELET_ROLLBACK"
}
# A kubelet checks some settings, such as reserved resources, only after it has begun to listen.
stays_up() {
	pid=$(main_pid) waited=0 listened=0
	until [ -e "$signals/accepted" ] || [ -e "$signals/rejected" ] || [ $listened -ge $((trial + 60)) ]; do
		[ $listened != $trial ] || touch "$signals/up"
		sleep 1
		waited=$((waited + 1))
		[ "$pid" != 0 ] && [ "$(main_pid)" = "$pid" ] && [ $((waited - listened)) -le 60 ] || return 1
		if [ $listened != 0 ] || ss -ltnp | grep -qE "(pid=|\",)$pid,"; then listened=$((listened + 1)); fi
	done
}

roll_back
if [ $# = 0 ]; then
	rm -rf "$signals"
	exit 0
fi
mkdir -p "$signals"
kept=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ) since=$(date '+%F %T')
mkdir -p -m 700 "$AT_KEPT"
touch "$AT_KUBELET_EDITED"
for f; do
	mkdir -p "$kept${f%/*}"
	cp -p "$f" "$kept$f"
	sync "$kept$f"
done
printf '%s\n' "$kept" "$@" >"$AT_KUBELET_ROLLBACK.new"
sync "$AT_KUBELET_ROLLBACK.new"
trap roll_back EXIT
trap 'exit 2' HUP INT TERM
mv "$AT_KUBELET_ROLLBACK.new" "$AT_KUBELET_ROLLBACK"
for f; do put "$stage$f" "$f"; done
rm -r "$stage"
if ! restart || ! stays_up; then
	log=$(timeout 5 journalctl -q -u "$unit" --since "$since" -o cat --no-pager | grep -E '^([EF][0-9]{4} |Error|panic)|"err":' | tail -n 3)
	roll_back
	printf 'the kubelet did not stay up with the new settings, so the old ones are back in place; correct the cluster file\n%s\n' "$log" >&2
	exit 1
fi
if [ ! -e "$signals/accepted" ]; then
	roll_back
	echo 'the new settings were not accepted, so the old ones are back in place' >&2
	exit 1
fi
rm "$AT_KUBELET_ROLLBACK"
echo "$kept"
