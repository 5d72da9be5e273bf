# Restarts the leading controller manager if it has lived through a start of its API server in the last 150 s. client-go resets its backoff
# two minutes after the last failure. Only the leader runs controllers, and lists them in its health checks.
started() { cut -d' ' -f22 "/proc/$1/stat" 2>/dev/null; } # in hundredths of a second since boot
pid() { systemctl show -p MainPID "$1" | cut -d= -f2-; }
checks() { curl -qskf --noproxy '*' -m 2 "https://$IP_LOOPBACK:$PORT_CONTROLLER_MANAGER/healthz?verbose"; }
api=$(started "$(pid $UNIT_API_SERVER)") && own=$(started "$(pid $UNIT_CONTROLLER_MANAGER)") || exit 0
[ "$own" -lt "$api" ] && [ $(($(started self) - api)) -lt 15000 ] || exit 0
if output=$(checks); then case $output in *lifecycle*) ;; *) exit 0 ;; esac; fi
systemctl restart $UNIT_CONTROLLER_MANAGER
for _ in 1 2 3 4 5 6 7 8 9 10; do sleep 1; ! checks >/dev/null || break; done # it cannot start without the API server
echo restarted
