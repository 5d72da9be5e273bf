# Installs packages, and checks that they provide what was missing. Needs packages.sh.
# $1, $2: the packages for Debian and for Red Hat; $3: the missing commands and files; $4, $5: the possible paths of nginx's stream module.

# quorate runs these in its own units. One that is active before its package is installed belongs to the user.
packaged_units=
for u in nginx haproxy keepalived; do
	case " $1 " in *" $u "* | *" $u-light "*) systemctl is-active --quiet $u || packaged_units="$packaged_units $u" ;; esac
done

get "$1" "$2"
for u in $packaged_units; do
	systemctl disable --now "$u" 2>/dev/null || true
done

for c in $3; do
	case $c in "$4") [ -e "$c" ] || [ -e "$5" ] ;; /*) [ -e "$c" ] ;; *) command -v "$c" >/dev/null ;; esac || { echo "$c is missing although its package is installed; install it manually" >&2; exit 1; }
done
