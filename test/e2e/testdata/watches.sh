# shellcheck shell=sh
# watches.sh TOKEN: opens idle watches through the kubernetes Service, from the host's network and from a pod's. IPVS gives them to the
# servers in turn. Each one that ends adds a line to /run/watches, with its network, the time in milliseconds and curl's error.
set -eu
: >/run/watches
n=0
for network in /proc/1/ns/net "$(find /run/netns -name 'cni-*' | head -n 1)"; do
	for _ in 1 2 3; do
		n=$((n + 1))
		{
			why=$(nsenter "--net=$network" curl -fsSkN -o /run/watch$n -H "Authorization: Bearer $1" \
				'https://10.96.0.1/api/v1/services?watch=1' 2>&1) || true
			echo "$network $(date +%s%3N) $why" >>/run/watches
		} </dev/null >/dev/null 2>&1 &
		until [ -s /run/watch$n ]; do
			! grep . /run/watches || exit 1
			sleep 0.5
		done
	done
done
