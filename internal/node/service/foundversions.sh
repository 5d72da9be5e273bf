# Prints the version, arguments and configuration of the adopted units in $FOUND, which have no stamp. The version comes from the running
# binary, or else the one in ExecStart, which is run as its owner. It is cached, but only on a host that has the marker file.
for n in kube-apiserver:$UNIT_API_SERVER kube-controller-manager:$UNIT_CONTROLLER_MANAGER kube-scheduler:$UNIT_SCHEDULER \
	kubelet:$UNIT_KUBELET kube-proxy:$UNIT_KUBE_PROXY etcd:$UNIT_ETCD; do
	u=${n#*:} n=${n%%:*} key= v=
	[ -n "$u" ] || continue
	case " $FOUND " in *" $u "*) ;; *) continue ;; esac
	p=$(systemctl show -p MainPID $u 2>/dev/null | cut -d= -f2-)
	f=/proc/$p/exe
	case $(readlink "$f" 2>/dev/null) in */$n | */$n" (deleted)") ;; *)
		f=$(systemctl show -p ExecStart $u 2>/dev/null | cut -d= -f2-); f=${f#*path=}; f=${f%% *}
		case $f in */$n) ;; *) f= ;; esac ;;
	esac
	frame "version of $u"
	if k=$(stat -L -c '%u:%g,%d:%i:%s:%.9Z' "$f" 2>/dev/null); then
		[ ! -f $AT_RUN/version-$n ] || read -r key v <$AT_RUN/version-$n
		[ "$key" = "$k" ] || { v=$({ timeout 10 chroot --userspec="${k%,*}" / /proc/self/fd/3 --version 3<"$f"; } 2>/dev/null </dev/null) &&
			([ -e $AT_MARKER ] && umask 077 && mkdir -p $AT_RUN && echo "$k $v" >$AT_RUN/version-$n) 2>/dev/null; }
		echo "$v" | { read -r v; echo "${v##* }"; }
	fi
	frame "argv of $u"; l=$(tr '\0' '\n' 2>/dev/null <"/proc/$p/cmdline"); printf '%s\n' "$l"
	frame "config of $u"
	case $l in *--config[=[:space:]]*) f=${l##*--config[=[:space:]]}; cat "${f%%[[:space:]]*}" 2>/dev/null ;; esac
done
