#!/usr/bin/env bash
# Removes the demo.
set -euo pipefail
quorate=${1:?usage: demo-down.sh QUORATE}
[ -x "$quorate" ] || { echo "demo: $quorate does not exist; next: make build demo-down" >&2; exit 1; }
if [[ $'\n'$("$quorate" lab list) == *$'\n'demo[/\ ]* ]]; then
	"$quorate" lab down demo
	echo "demo: removed the lab and its hosts"
else
	echo "demo: there is no lab named demo"
fi
rm -rf demo
echo "demo: the binaries and the hosts' file system stay in ${XDG_CACHE_HOME:-$HOME/.cache}/quorate for the next run"
