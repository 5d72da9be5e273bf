# Prints the load balancer configurations in $own, which quorate writes. If there are none, it prints those of the running HAProxy and
# those in $others, and has each running load balancer validate its own. Needs service.Workloads.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
show() { found=; for f in "$@"; do [ -f "$f" ] && { frame "file $f"; cat "$f"; found="$found $f"; }; done; }
validate() { frame "asked $1"; "$1" -v 2>&1 | head -n 1; timeout 10 "$@" 2>&1; echo "exit $?"; }
show $own
[ -z "$found" ] || { frame_end; exit 0; }
if pid=$(own_pids haproxy); then
	# shellcheck disable=SC2046 # one word for each file
	show $(tr '\0' '\n' <"/proc/${pid%%[!0-9]*}/cmdline" | awk '$0 == "-f" { n = 1; next } /^-/ { n = 0 } n' |
		while read -r f; do [ -d "$f" ] && ls "$f"/*.cfg || echo "$f"; done)
	# shellcheck disable=SC2046 # one word for each flag and file
	[ -z "$found" ] || validate haproxy -c $(for f in $found; do echo "-f $f"; done)
fi
given=$found
for f in $others; do
	case $f in *haproxy*) [ -z "$given" ] || continue ;; esac
	show $f
done
own_pids nginx >/dev/null && validate nginx -t
own_pids keepalived >/dev/null && validate keepalived -t
frame_end
