# See StopPodsScript in stop.go.
trap 'systemctl daemon-reload; systemctl start --no-block $UNIT_KUBELET' EXIT
systemctl stop quorate-hold.timer 2>/dev/null || true
systemctl stop $UNIT_KUBELET
for n; do
	t=30
	# An API server stops accepting requests after its shutdown delay. Without one of these flags, it then waits for watches that never end.
	if [ "$n" = $UNIT_API_SERVER ]; then
		argv=$(tr '\0' ' ' 2>/dev/null <"/proc/$(own_pids "$n" | head -n 1)/cmdline") || true
		case $argv in
		*--shutdown-watch-* | *--shutdown-send-*) ;;
		*--shutdown-delay-duration=[0-9]s\ * | *--shutdown-delay-duration=1[0-9]s\ *)
			t=${argv#*--shutdown-delay-duration=}
			t=$((${t%%s*} + 5)) ;;
		*--shutdown-*) ;;
		*) t=5 ;;
		esac
	fi
	if [ "$crictl" != $AT_BIN/crictl ]; then # an adopted host, or an old runtime
		for p in $(own_pids "$n"); do
			kill "$p" || continue
			timeout $t tail -s 0.1 --pid="$p" -f /dev/null || kill -9 "$p" || true
		done
		continue
	fi
	ids=$(own_containers "$n" runtime -t 40s)
	[ -z "$ids" ] || runtime -t 40s stop -t $t $ids >/dev/null
done
