# A kubelet that others have installed ($FOUND) leaves no stamp: its program is asked for its version, once for each file.
case " $FOUND " in *" $UNIT_KUBELET "*)
	p=$(systemctl show -p MainPID --value $UNIT_KUBELET 2>/dev/null) f=/proc/$p/exe key= v=
	l=$(readlink "$f" 2>/dev/null)
	case $l in */kubelet | */kubelet" (deleted)") ;; *)
		f=$(systemctl show -p ExecStart --value $UNIT_KUBELET 2>/dev/null) f=${f#*path=} f=${f%% *}
		case $f in */kubelet) ;; *) f= ;; esac ;;
	esac
	frame "kubelet version"
	if k=$(stat -L -c '%d:%i:%s:%.9Z' "$f" 2>/dev/null); then
		[ ! -f $AT_RUN/kubelet-version ] || read -r key v <$AT_RUN/kubelet-version
		[ "$key" = "$k" ] || { v=$(timeout 10 "$f" --version 2>/dev/null </dev/null) &&
			(umask 077 && mkdir -p $AT_RUN && echo "$k $v" >$AT_RUN/kubelet-version) 2>/dev/null; }
		echo "${v##* }"
	fi
	frame "kubelet argv"; l=$(tr '\0' '\n' 2>/dev/null <"/proc/$p/cmdline"); printf '%s\n' "$l"
	frame "kubelet config"
	case $l in *--config[=[:space:]]*) f=${l##*--config[=[:space:]]}; cat "${f%%[[:space:]]*}" 2>/dev/null ;; esac
	;;
esac
