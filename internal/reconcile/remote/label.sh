# See LabelScript in store.go.
if [ -e /sys/fs/selinux/enforce ]; then for p; do [ ! -w "$p" ] || chcon -t bin_t "$p" || true; done; fi
