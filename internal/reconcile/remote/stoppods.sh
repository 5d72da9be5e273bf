# See StopPodsScript in stop.go.
trap 'systemctl daemon-reload; systemctl start --no-block $UNIT_KUBELET' EXIT
systemctl stop quorate-hold.timer 2>/dev/null || true
systemctl stop $UNIT_KUBELET
for n; do
	t=30
	# With kubeadm's settings, an API server stops accepting requests at once, and then waits for watches that never end.
	[ "$n" != $UNIT_API_SERVER ] || grep -qsa -e --shutdown- "/proc/$(own_pids "$n" | head -n 1)/cmdline" || t=5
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
