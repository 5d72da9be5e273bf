# Prints the state of the units in $SERVICES.
# Only units that have a file or are running are queried, because systemd sends all properties of each, which takes 3 ms.
known() {
	[ -L "/run/systemd/units/invocation:$1" ] || [ ! -d /run/systemd/units ] && return # old systemd versions lack the directory
	unit_file "$1"
}
# unit_file UNIT: sets $unit_file to the path of the unit file that takes precedence.
unit_file() {
	for d in /etc /run /usr/local/lib /usr/lib /lib; do
		unit_file=$d/systemd/system/$1
		if [ -e "$unit_file" ] || [ -L "$unit_file" ]; then return; fi
	done
	unit_file=
	return 1
}
UNITS=; for n in $SERVICES; do ! known "$n.service" || UNITS="$UNITS $n.service"; done
frame "dockershim"; echo "$dockershim"
[ -z "$dockershim" ] || [ $UNIT_CONTAINERD = docker ] || UNITS="$UNITS docker.service"
show_units() {
	properties=Id,LoadState,ActiveState,SubState,UnitFileState,MainPID,Result,ActiveEnterTimestampMonotonic
	[ -n "${is_old:-}" ] || properties=$properties,NRestarts # CentOS 7's systemctl fails on an unknown property
	systemctl show -p $properties $UNITS 2>"$1"
}
frame "unasked"; S=; [ -z "$UNITS" ] || S=$(show_units /dev/null) || { sleep 1; S=$(show_units /dev/null); } || { show_units /dev/stdout; S=; echo "it failed"; }
frame "uptime"; read -r l </proc/uptime; echo "$l"
frame "clock"; [ -z "$ONCE" ] || date +%s.%N
frame "units"; printf '%s\n' "$S"
# Collect the running units and their processes in one pass, with builtins only.
up=' ' active=' ' environs= cmdlines= pid= id= state=
while IFS='=' read -r k v; do
	case $k in
	MainPID) pid=$v ;; Id) id=$v ;; ActiveState) state=$v ;; SubState) state=$state/$v ;;
	esac
	if [ -z "$k" ]; then
		case $state in active/*) active="$active$id " ;; esac
		case $state in active/*|reloading/*|activating/start|activating/start-post) up="$up$id " ;; esac
		case $pid in ''|0) ;; *) environs="$environs /proc/$pid/environ" cmdlines="$cmdlines /proc/$pid/cmdline" ;; esac
		pid= id= state=
	fi
done <<END
$S

END
is_up() { case $up in *" $1.service "*) true ;; *) false ;; esac; }
is_active() { case $active in *" $1.service "*) true ;; *) false ;; esac; }
frame "versions"; set --; for n in $UNITS; do [ ! -f $AT_UNITS/$n ] || set -- "$@" $AT_UNITS/$n; done
[ $# = 0 ] || grep -Hs '^Environment=QUORATE_VERSION=' "$@"
