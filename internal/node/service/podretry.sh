# shellcheck shell=sh
# A kubelet tries a changed static pod while the old one is still terminating, and then not again for 10 to 15 s. A manifest that is
# removed and added again is retried within 2 s. Removing its cgroup is the last thing that a kubelet does to terminate a pod.
# $1: the cgroup of the old pod, $2: its name. This text is passed to systemd-run, like workloads.sh.
n=0
while [ -d "$1" ]; do
	[ $((n += 1)) -le 450 ] || exit 0
	sleep 0.2
done
! own_pids "$2" >/dev/null || exit 0
trap "" HUP INT TERM
cd "$AT_MANIFESTS" && mv "$2.yaml" ".$2.yaml.quorate" && mv ".$2.yaml.quorate" "$2.yaml"
exit 0 # a failed unit would stay loaded
