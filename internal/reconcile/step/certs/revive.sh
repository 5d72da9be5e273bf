# Restarts the unit $1 if it is an enabled daemon that is down, and then prints a word. A one-shot job is "activating" while it works.
# A static unit does not count as enabled, because it may be a job, such as a restore.
case $(systemctl is-active "$1") in failed | activating) ;; *) exit 0 ;; esac
[ "$(systemctl show -p Type "$1")" != Type=oneshot ] && [ "$(systemctl is-enabled "$1")" = enabled ] || exit 0

systemctl reset-failed -q "$1" 2>/dev/null || true
# Without the job mode, systemd would also restart a running Docker that requires the unit, and with it all pods.
systemctl restart --no-block --job-mode=ignore-dependencies "$1"
echo restarted
