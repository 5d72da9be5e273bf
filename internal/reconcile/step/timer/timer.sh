# remove_timer: removes the maintenance timer and its files, except for snapshots and history. Its configuration is removed last.
remove_timer() {
	[ ! -f $AT_HISTORY_UNIT ] || remove_recorder
	systemctl disable -q --now "${AT_KEEP_TIMER##*/}" 2>/dev/null || true
	systemctl stop "${AT_KEEP_SERVICE##*/}" 2>/dev/null || true
	systemctl reset-failed "${AT_KEEP_SERVICE##*/}" 2>/dev/null || true
	remove_extras
	rm -f $AT_OWN_TIMER
	rmdir "${AT_KEEP_METRICS%/*}" 2>/dev/null || true
	systemctl daemon-reload
}
# remove_extras: removes the exported metrics, which would go stale, and the credentials, which must not end up in a backup directory.
remove_extras() {
	[ ! -f $AT_KEEP_EXPORTED ] || rm -f -- "$(cat $AT_KEEP_EXPORTED)"
	rm -f $AT_KEEP_EXPORTED $AT_KEEP_CREDENTIALS $AT_KEEP_CA $AT_BACKUP_CREDENTIALS $AT_BACKUP_CA $AT_BACKUP_CLUSTER_FILE
}
# remove_recorder: removes the history recorder, but not its segments.
remove_recorder() {
	systemctl disable -q --now "${AT_HISTORY_UNIT##*/}" 2>/dev/null || true
	systemctl reset-failed "${AT_HISTORY_UNIT##*/}" 2>/dev/null || true
	rm -f $AT_HISTORY_UNIT
	systemctl daemon-reload
}
# destroy_history: destroys the segments, which are as sensitive as etcd's data.
destroy_history() {
	[ -d $AT_HISTORY_DIR ] || return 0
	find $AT_HISTORY_DIR -xdev -type f -exec shred -n 1 -u -- {} + 2>/dev/null
	rm -rf $AT_HISTORY_DIR && echo "destroyed the recorded history of etcd"
}
