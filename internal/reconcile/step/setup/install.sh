# Installs packages, and checks that they provide what was missing. Needs packages.sh.
# $1, $2: the packages for Debian and for Red Hat; $3: the missing commands and files; $4, $5: the possible paths of nginx's stream module.
get "$1" "$2"
for u in nginx haproxy keepalived; do # quorate runs them in its own units
	case " $1 " in *" $u "* | *" $u-light "*) systemctl disable --now $u 2>/dev/null || true ;; esac
done
for c in $3; do
	case $c in "$4") [ -e "$c" ] || [ -e "$5" ] ;; /*) [ -e "$c" ] ;; *) command -v "$c" >/dev/null ;; esac || { echo "$c is missing although its package is installed; install it manually" >&2; exit 1; }
done
