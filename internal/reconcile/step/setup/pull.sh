# Pulls one image through the container runtime, so that its mirrors, proxy and credentials apply. Prints "pulled", or why not.
# $1: the image; $2: seconds within which data must begin to arrive; $3: seconds for the whole pull.
# An offline host may drop packets, and the runtime would then wait for half a minute at each address.
content() { for list in active "ls -q"; do "$AT_BIN/ctr" -a "$AT_CONTAINERD_SOCKET" -n k8s.io content $list 2>/dev/null || return; done; }
log=$(mktemp)
trap 'rm -f "$log"' EXIT
watch=yes tenths=0 status=0
before=$(content) || watch= # CRI-O does not show its downloads
timeout "$3" "$AT_BIN/crictl" -r "unix://$AT_CONTAINERD_SOCKET" -i "unix://$AT_CONTAINERD_SOCKET" pull "$1" >"$log" 2>&1 </dev/null &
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
*) tail -n 1 "$log" | grep . || echo "crictl exited with $status" ;;
esac
