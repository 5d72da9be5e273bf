# Pulls one image through the container runtime, so that its mirrors, proxy and credentials apply. Prints "pulled", or why not.
# $1: the image; $2: seconds within which data must begin to arrive; $3: seconds for the whole pull.
# An offline host may drop packets, and the runtime would then wait for half a minute at each address.
# Needs service.Runtime.
content() {
	[ -z "$dockershim" ] || { cat "$log"; return; } # Docker prints its progress
	for list in active "ls -q"; do "$AT_BIN/ctr" -a "$AT_CONTAINERD_SOCKET" -n k8s.io content $list 2>/dev/null || return; done
}
[ -n "$crictl$dockershim" ] || { echo "its containerd is too old for quorate's crictl"; exit 0; }
log=$(mktemp)
trap 'rm -f "$log"' EXIT
watch=yes tenths=0 status=0
before=$(content) || watch= # CRI-O does not show its downloads
timeout "$3" ${dockershim:-$crictl -r $cri -i $cri} pull "$1" >"$log" 2>&1 </dev/null &
pull=$!
while [ -n "$watch" ] && [ $tenths -lt $(($2 * 10)) ] && kill -0 $pull 2>/dev/null; do
	sleep 0.1
	tenths=$((tenths + 1))
done
if [ -n "$watch" ] && [ "$(content)" = "$before" ] && kill $pull 2>/dev/null; then
	echo "no data arrived within $2 s"
	exit 0
fi
wait $pull || status=$?
case $status in
0) echo pulled ;;
124) echo "the pull took more than $3 s" ;;
*) tail -n 1 "$log" | grep . || echo "the pull exited with $status" ;;
esac
