# See AddRedirect in redirect.go.
command -v nft >/dev/null || { echo "nft is not installed; install nftables, then apply again" >&2; exit 1; }
mkdir -p -m 700 $AT_RUN; cat >$AT_REDIRECT
dev=$1; shift
for a; do ip route get "$a" >/dev/null 2>&1 || ip route replace "$a" dev "$dev" proto 118; done
nft -f $AT_REDIRECT
