#!/usr/bin/env bash
# Regenerates the named pictures in docs/images from quorate's HTML reports. They come from labs, so this needs root and
# `make setup`.
set -euo pipefail

die() { echo "pictures: $*" >&2; exit 1; }

command -v chromium >/dev/null || die "chromium is not installed; next: make setup"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
browser=(chromium --headless --disable-gpu --disable-quic --no-first-run --disable-background-networking --disable-component-update
	--disable-sync --no-proxy-server '--host-resolver-rules=MAP * ~NOTFOUND' --hide-scrollbars --log-level=3 "--user-data-dir=$work/profile")
[ "$(id -u)" != 0 ] || browser+=(--no-sandbox)
run=(go test -count=1 -vet=off -timeout 0 -artifacts -outputdir "$work")

for name; do
	case $name in
	plan) "${run[@]}" -tags lab ./test/e2e -select adopt-plan-page ;;
	drill) QUORATE_E2E_DRILLS=cut@leader "${run[@]}" -tags lab ./test/e2e -select drill-all ;;
	*) die "unknown picture $name; expected plan or drill" ;;
	esac
	page=$(find "$work" -name "$name.html")
	[ -f "$page" ] || die "the test did not write $name.html"
	# Reports allow no scripts, so a page around the report measures its height.
	echo "<iframe width=1000 src='file://$page' onload='document.title = contentDocument.body.offsetHeight'></iframe>" >"$work/frame.html"
	height=$("${browser[@]}" --allow-file-access-from-files --dump-dom "file://$work/frame.html" | grep -oP '<title>\K\d+')
	[ "$name" != plan ] || height=760 # the README shows only the first stages
	"${browser[@]}" "--window-size=1000,$height" "--screenshot=docs/images/$name.png" "file://$page"
done
