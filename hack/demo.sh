#!/usr/bin/env bash
# Creates a cluster on this machine, by default of three control plane nodes and two workers. It is safe to run again:
# it keeps existing hosts, powers on stopped ones, and applies the file.
set -euo pipefail
quorate=$(realpath "${1:?usage: demo.sh QUORATE}")
like=${LIKE:+$(realpath "$LIKE")} # a cluster file whose versions and mirrors are taken
mkdir -p demo
cd demo

show() { # a command, as a person would type it
	echo
	echo "\$ ${*/#$quorate/quorate}"
	"$@"
}

hosts=$("$quorate" lab list | awk '$1 ~ /^demo\// {print $1, $4}')
if [ -n "$hosts" ] && ! [ -e demo.yaml ]; then
	"$quorate" lab down demo # its file and its key are lost
	hosts=
fi
if [ -z "$hosts" ]; then
	show "$quorate" lab up demo --control-planes "${CONTROL_PLANES:-3}" --workers "${WORKERS:-2}" --quick ${like:+--like "$like"}
else
	echo "demo: the lab already exists"
	while read -r host state; do
		[[ $state == running* ]] || show "$quorate" lab power-on "$host"
	done <<<"$hosts"
fi
show "$quorate" apply -f demo.yaml --yes
show "$quorate" status -f demo.yaml || true # it says itself what is down
rm -f demo.kubeconfig
show "$quorate" kubeconfig -f demo.yaml --host cp1 --to demo.kubeconfig
version=$(sed -n 's/^  kubernetes: {version: v\([0-9.]*\).*/\1/p' demo.yaml)
kubectl=$("$quorate" artifacts list --output json |
	jq -r --arg v "$version" '[.files[] | select(.name == "kubectl" and .version == $v and .present)][0].path')
ln -sf "$kubectl" kubectl
show ./kubectl --kubeconfig demo.kubeconfig get nodes -o wide
show ./kubectl --kubeconfig demo.kubeconfig get pods -A
cat <<END

The cluster is up. In $PWD:
  ./kubectl --kubeconfig demo.kubeconfig get pods -A
  $quorate status -f demo.yaml
  $quorate lab power-off demo/cp1 --hard    # pull a plug, then ask for the status again
  $quorate lab power-on demo/cp1
  $quorate lab ssh demo/cp1
Take it away: make demo-down
END
