# Prints an adopted kubelet's arguments, configuration file and drop-ins. A stopped kubelet is assumed to use the usual file.
k=; [ ! -e $AT_KUBELET_ROLLBACK ] || k=yes
if [ -n "${KUBELET_SETTINGS:-}$k" ]; then
	v= p=
	for f in $cmdlines; do
		read -r l 2>/dev/null <"${f%/*}/comm" && [ "$l" = kubelet ] && p=${f%/*}/cwd && v=$(tr '\0' '\n' <"$f")
	done
	frame "kubelet-arguments"; printf '%s\n' "$v"
	f=$AT_KUBELET_CONFIG d= n=
	while IFS= read -r l; do
		case $n in --config | --config[-_]dir) l=$n=$l ;; esac
		case $l in --config=*) f=${l#*=} ;; --config[-_]dir=*) d=${l#*=} ;; esac
		n=$l
	done <<END
$v
END
	case $f in /*) ;; *) f=$p/$f ;; esac
	case $d in /* | '') ;; *) d=$p/$d ;; esac
	frame "kubelet-config 0"; show "$f"
	[ -z "$d" ] || find "$d/" -name '*.conf' ! -type d 2>/dev/null | sort | {
		n=0
		while IFS= read -r f; do n=$((n + 1)); frame "kubelet-config $n"; show "$f"; done
	}
	frame "kubelet-edited"; show $AT_KUBELET_EDITED
	frame "kubelet-changed"; [ ! -s $AT_KUBELET_EDITED ] || echo yes
	# A change may have begun or ended while the files were read.
	frame "kubelet-unverified"; [ ! -e $AT_KUBELET_ROLLBACK ] || k=yes; echo "$k"
fi
