#!/usr/bin/env bash
# search.sh MINUTES SEARCH...: runs the searches in turn, each time with a new seed. It starts no round after MINUTES, and stops at the
# first failure. A search is a scenario, or "soak" for one sequence of the soak test.
set -euo pipefail
[[ ${1:-} =~ ^[1-9][0-9]*$ && $# -gt 1 ]] || { echo "usage: search.sh MINUTES SEARCH..." >&2; exit 2; }
minutes=$1 searches=("${@:2}")

for ((round = 0; SECONDS < minutes * 60; round++)); do
	search=${searches[round % ${#searches[@]}]} seed=$SRANDOM
	command=(env "QUORATE_SEED=$seed" make scenario "NAME=$search")
	[ "$search" != soak ] || command=(make soak "SEED=$seed" "SEQUENCE=$((seed % 10 + 1))") # its place among the ten decides its settings

	echo "search: ${command[*]}"
	"${command[@]}" || { echo "search: round $((round + 1)) failed; to repeat it: ${command[*]}" >&2; exit 1; }
done
echo "search: $round rounds passed"
