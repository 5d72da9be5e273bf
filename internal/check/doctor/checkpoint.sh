# Read-only. Prints the checkpoints that the kubelet has found damaged since they last changed.
unreadable() {
	timeout 3 journalctl -q --no-pager -r -n 500 -o cat "$@" "_SYSTEMD_UNIT=$UNIT_KUBELET.service" + "SYSLOG_IDENTIFIER=$UNIT_KUBELET" 2>/dev/null |
		grep -E 'could not restore state from checkpoint.*(is corrupted|invalid character|unexpected end of JSON|cannot unmarshal)'
}
frame "checkpoints"
[ -z "$(unreadable)" ] || for f in $AT_KUBELET_DATA/*_state; do
	if [ -f "$f" ] && unreadable --since "$(stat -c %z "$f" | cut -d. -f1)" | grep -qF "$f"; then echo "$f"; fi
done
