# See LingerScript in gate.go.
for p in $(own_pids $UNIT_API_SERVER); do
	! grep -qsa -e --shutdown-watch- -e --shutdown-send- "/proc/$p/cmdline" || continue
	systemd-run -q sh -c "timeout 60 sh -c 'while ss -Hltnp | grep -q pid=$p,; do sleep 0.2; done; sleep 5; kill -9 $p' || true"
done
