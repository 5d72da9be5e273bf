# Stops the given units or static pods, and clears the units' failed state. Needs service.Script.
k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)
stop_services "$@"
for n; do systemctl reset-failed -q "$n.service" 2>/dev/null || true; done
