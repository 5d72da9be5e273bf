# Pulls one image through the container runtime, so that its mirrors, proxy and credentials apply. Prints "pulled", or why not.
# $1: the image; $2: seconds within which data must begin to arrive; $3: seconds for which it may then stall; $4: seconds for the whole pull.
# An offline host may drop packets, and the runtime would then wait for half a minute at each address.
# Needs service.Runtime.
content() {
	[ -z "$dockershim" ] || { cat "$log"; return; } # Docker prints its progress
	for list in active "ls -q"; do
		items=$("$AT_BIN/ctr" -a "$AT_CONTAINERD_SOCKET" -n k8s.io content $list 2>/dev/null) || return
		echo "$items" | awk '{ print $1, $2 }' # without the age of a download
	done
}
[ -n "$crictl$dockershim" ] || { echo "its containerd is too old for quorate's crictl"; exit 0; }
log=$(mktemp)
trap 'rm -f "$log"' EXIT
watch=yes status=0
before=$(content) || watch= # CRI-O does not show its downloads
timeout "$4" ${dockershim:-$crictl -r $cri -i $cri} pull "$1" >"$log" 2>&1 </dev/null &
pull=$!
# await SECONDS: succeeds if the pull is still running after that long.
await() {
	tenths=0
	while kill -0 $pull 2>/dev/null; do
		[ $((tenths += 1)) -le $(($1 * 10)) ] || return 0
		sleep 0.1
	done
	return 1
}
silence=$2
while [ -n "$watch" ] && await "$silence"; do
	now=$(content) || break
	if [ "$now" = "$before" ] && kill $pull 2>/dev/null; then
		echo "no data arrived within $silence s"
		exit 0
	fi
	before=$now silence=$3
	# Docker prints nothing while a layer downloads, and containerd shows nothing while it unpacks one.
	[ -z "$dockershim" ] || break
	until echo "$before" | grep -qE '^(layer|config|manifest|index)-'; do
		await 2 && before=$(content) || break 2
	done
done
wait $pull || status=$?
case $status in
0) echo pulled ;;
124) echo "the pull took more than $4 s" ;;
*) tail -n 1 "$log" | grep . || echo "the pull exited with $status" ;;
esac
