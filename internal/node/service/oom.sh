# Sets the OOM scores of running services. Arguments: pairs of a unit's name and its score.

# adjust PID SCORE: sets a score that is still at its default. Like systemd, it ignores failures on a host that may not lower scores, such
# as a container.
adjust() {
	if [ "$(cat "/proc/$1/oom_score_adj")" = 0 ]; then echo "$2" >"/proc/$1/oom_score_adj" || true; fi
} 2>/dev/null

cri() { "$AT_BIN/crictl" -r "unix://$AT_CONTAINERD_SOCKET" -i "unix://$AT_CONTAINERD_SOCKET" "$@"; }

while [ $# -gt 0 ]; do
	pid=$(systemctl show -p MainPID "$1.service") || exit
	pid=${pid#*=}
	adjust "$pid" "$2"
	# containerd has raised its containers' scores to its own. They get those that the kubelet requested.
	if [ "$1" = "$UNIT_CONTAINERD" ] && [ "$pid" != 0 ]; then
		for id in $(cri ps -q); do # a containerd that hangs must not prevent its own restart
			cri inspect -o go-template --template '{{.info.pid}} {{.info.config.linux.resources.oom_score_adj}}' "$id" 2>/dev/null | {
				read -r pid score
				case $score in -[0-9]*) adjust "$pid" "$score" ;; esac
			}
		done
	fi
	shift 2
done
