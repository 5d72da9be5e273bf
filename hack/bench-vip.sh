#!/usr/bin/env bash
# Measures virtual IP failover time with quorate-lb ($1) and with Keepalived. RUNS=5.
# SATURATE=10m counts spurious failovers while all cores are busy instead.
set -euo pipefail
lb=$1
export PATH=$PATH:/usr/sbin:/sbin
bench=$(mktemp)
trap 'rm -f "$bench"' EXIT
CGO_ENABLED=0 go build -trimpath -o "$bench" ./test/benchvip
"$bench" -lb "$lb" -runs "${RUNS:-5}" ${SATURATE:+-saturate "$SATURATE"}
