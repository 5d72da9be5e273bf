# Starts the recorder, and waits for and prints its first report, so that the history covers the snapshot that follows.
unit=${AT_HISTORY_UNIT##*/}
systemctl daemon-reload
systemctl start "$unit"
for _ in $(seq 150); do
	! grep -sE '"(recorded|problem)"' $AT_HISTORY_REPORT || exit 0
	sleep 0.2
done
echo "the history recorder does not start:" >&2
journalctl -qu "$unit" -n 5 -o cat >&2
exit 1
