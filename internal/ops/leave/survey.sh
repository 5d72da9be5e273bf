# Lists what quorate has added to a host, and what depends on it, as lines "KIND WHAT". It changes nothing. $1: the hosts file.
hosts=$1
for f in $AT_OWN_TIMER $AT_OWN_REMOVED $AT_MARKER; do
	[ ! -e "$f" ] || echo "remove $f"
done
! grep -qs '^# BEGIN quorate' "$hosts" || echo "remove its two comments in $hosts (the entries between them stay)"
for f in $AT_OWN_KEPT; do
	[ ! -e "$f" ] || echo "keep $f"
done
sed -n 's/^dpkg-divert .* --remove //p' "$AT_STATE/recipes/containerd-2/go-back" 2>/dev/null | while IFS= read -r f; do
	if [ "$(dpkg-divert --listpackage "$f")" = LOCAL ]; then
		echo "keep the dpkg diversion of $f, which keeps package updates from patching it (docs/patching.md)"
	fi
done

for f in "$AT_UNITS"/*.service; do
	case $f in
	"$AT_KEEP_SERVICE" | "$AT_HISTORY_UNIT" | "$AT_FENCE_UNIT") ;;
	"$AT_NAMES_UNIT") echo "names $f" ;;
	*) ! grep -qs '^X-Quorate=' "$f" || echo "unit $f" ;;
	esac
done
for f in $AT_OWN_UNFINISHED; do [ ! -s "$f" ] || echo "unfinished $f"; done
for f in "$AT_STOPPED"/*.yaml; do [ ! -e "$f" ] || [ -e "$AT_MANIFESTS/${f##*/}" ] || echo "unfinished $f"; done

set --
for f in $AT_OWN_REMOVED $AT_KEEP_PROGRAM; do set -- "$@" -e "$f"; done
grep -RlsIFw "$@" "$AT_UNITS"/*.service "$AT_UNITS"/*.d "$AT_MANIFESTS" "$AT_CNI_CONF" "$AT_CONTAINERD_CONFIG" "$AT_KUBELET_CONFIG" \
	"$AT_KUBELET_FLAGS" | while IFS= read -r f; do grep -qs '^X-Quorate=' "$f" || echo "reference $f"; done
for d in $AT_COMMANDS $AT_OPT_COMMANDS $AT_CNI_OTHERS /usr/local/sbin /usr/bin /usr/sbin; do
	[ ! -d "$d" ] || find "$d/" -maxdepth 1 \( -lname "$AT_PROGRAMS/*" -o -lname "$AT_STORE/*" \) -xtype f -printf 'link %p\n'
done
exit 0
