# Prints the files that may override the definitions of $SERVICES. The kubelet reads every manifest whose name does not start with a dot.
i=0
for f in "$AT_MANIFESTS"/*; do
	[ -f "$f" ] || continue
	n=${f##*/}
	case " $SERVICES " in *" ${n%.yaml} "*) [ "$n" = "${n%.yaml}" ] || continue ;; esac
	i=$((i + 1))
	frame "other-manifest $i"; echo "$f"; head -c 262144 "$f"
done
# One of those pods may be kube-vip. Another instance may run beside it, for Services only.
kube_vip=
[ $i = 0 ] || for p in $(pidof kube-vip); do ! grep -qsizxE 'cp_enable=(true|t|1)' "/proc/$p/environ" || kube_vip=$p; done
frame "kube-vip"; echo "$kube_vip"
# Drop-ins in systemd's order of precedence, each with the number of its ExecStart lines.
frame "drop-ins"; set --
for n in $SERVICES; do
	for d in "${AT_UNITS%/systemd/system}" /run /usr/local/lib /usr/lib /lib; do
		for f in "$d/systemd/system/$n.service.d"/*.conf; do [ ! -e "$f" ] || set -- "$@" "$f"; done
	done
done
[ $# = 0 ] || grep -Hcs '^[[:space:]]*ExecStart[[:space:]]*=' "$@"
