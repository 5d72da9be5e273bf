# remove_pull_settings: removes the image pull settings that quorate wrote, and destroys those that it copied unless they have changed.
remove_pull_settings() {
	for p in "$AT_REGISTRIES"/*/hosts.toml "$AT_CONTAINERD_NO_PROXY"; do
		if [ -f "$p" ] && head -n 1 "$p" | grep -q '^# Written by quorate'; then rm -f -- "$p"; rmdir "${p%/*}" "$AT_REGISTRIES" 2>/dev/null; fi
	done
	[ -f "$AT_CONTAINERD_COPIED/list" ] || return 0
	while read -r sum p; do
		[ -f "$p" ] || continue
		[ "$(sha256sum <"$p" | cut -c 1-64)" = "$sum" ] || { echo "left $p, which has changed since it was copied"; continue; }
		shred -n 1 -u -- "$p" 2>/dev/null || rm -f -- "$p" || echo "left $p, which cannot be removed"
		rmdir "${p%/*}" "$AT_REGISTRIES" 2>/dev/null
	done <"$AT_CONTAINERD_COPIED/list"
	rm -f "$AT_CONTAINERD_COPIED/list"
	find "$AT_CONTAINERD_COPIED" -type d -empty -delete
}
