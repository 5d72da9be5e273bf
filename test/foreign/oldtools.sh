#!/bin/dash
# Stands in for the program of CentOS 7 under whose name it is called. It passes on only what that version accepts; the lists hold the part
# of it that may be needed. $OLDHOST_ROOT is a prefix for the real programs, the unit files and the log.
# shellcheck disable=SC1007,SC2013
tool=${0##*/} root=${OLDHOST_ROOT:-} line=$*
real=$root/usr/bin/$tool

reject() {
	printf '%s: %s: %.300s\n' "$tool" "$1" "$line" >>"$root/var/log/oldhost.log"
	echo "$tool: $1" >&2
	exit 1
}

# among WORD LIST
among() { case " $2 " in *[[:space:]]"$1"[[:space:]]*) ;; *) return 1 ;; esac; }

# parse ARGUMENT...: accepts the options in $flags, and those in $valued, for which it calls `value OPTION VALUE`. Sets $verb to the first
# operand, and stops there if $runs is set.
verb= runs= flags= valued=
value() { :; }
parse() {
	while [ $# -gt 0 ]; do
		word=$1
		shift
		case $word in
		--) return ;;
		--*=*) option=${word%%=*} rest=${word#*=} ;;
		--*) option=$word rest= ;;
		-?*) rest=${word#-?} option=${word%"$rest"} ;;
		*) verb=${verb:-$word}; [ -z "$runs" ] || return 0; continue ;;
		esac
		if among "$option" "$valued"; then
			[ "$option" != "$word" ] || [ $# = 0 ] || { rest=$1; shift; }
			value "$option" "$rest"
		elif among "$option" "$flags"; then
			case $word in -[!-]?*) set -- "-$rest" "$@" ;; esac
		else
			reject "unrecognized option '$word'"
		fi
	done
}

# check_units FILE...: rejects the lines of quorate's units that systemd 219 would ignore or misread.
check_units() {
	for file in $(grep -ls '^X-Quorate=' /dev/null "$@"); do
		while IFS= read -r l; do
			case $l in
			Type=exec | Type=notify-reload | ProtectSystem=strict | SystemCallFilter=*@*) reject "$file: invalid value: $l" ;;
			X-*) ;;
			Exec*) case ${l#*=} in /* | -/*) ;; *) reject "$file: the path is not absolute: $l" ;; esac ;;
			[A-Z]*) among "${l%%=*}" "Description Documentation Wants Requires After Before PartOf WantedBy ConditionPathExists Type User Group
				Restart RestartSec RemainAfterExit StartLimitInterval TimeoutStartSec TimeoutStopSec WatchdogSec NotifyAccess KillMode
				KillSignal PermissionsStartOnly Environment EnvironmentFile SyslogLevel LimitNOFILE MemoryLimit OOMScoreAdjust Nice UMask
				IOSchedulingPriority RuntimeDirectory ReadWriteDirectories ReadOnlyDirectories ProtectSystem ProtectHome PrivateTmp
				PrivateDevices NoNewPrivileges CapabilityBoundingSet AmbientCapabilities RestrictAddressFamilies SystemCallArchitectures
				SystemCallErrorNumber SystemCallFilter" || reject "$file: unknown directive: $l" ;;
			esac
		done <"$file"
	done
}

case $tool:${1:-} in
system*:--version | journalctl:--version) echo "systemd 219"; exit ;;
curl:--version | curl:-V) echo "curl 7.29.0 (x86_64-redhat-linux-gnu) libcurl/7.29.0 NSS/3.53.1"; exit ;;
sync:--version | sync:--help) echo "sync (GNU coreutils) 8.22"; exit ;;
esac

case $tool in
systemctl)
	flags="-a --all -l --full -q --quiet -f --force --failed --no-block --no-legend --no-pager --no-reload --now --plain --runtime"
	valued="-p --property -t --type --state -s --signal --kill-who -n --lines -o --output --job-mode"
	value() {
		among "$1" "-p --property" || return 0
		IFS=,
		for property in $2; do
			among "$property" "Id LoadState ActiveState SubState UnitFileState FragmentPath WorkingDirectory DropInPaths Job Result MainPID ExecMainPID
				ExecMainStatus ExecStart Environment EnvironmentFiles User Type Restart ControlGroup Unit Triggers TriggeredBy Requires
				NeedDaemonReload ActiveEnterTimestamp ActiveEnterTimestampMonotonic InactiveExitTimestampMonotonic" ||
				reject "unknown property $property"
		done
		unset IFS
	}
	parse "$@"
	case $verb in
	show)
		output=$("$real" "$@") || exit
		printf '%s\n' "$output" | sed -E 's/^EnvironmentFiles=/EnvironmentFile=/; /^(NRestarts|IPAddress)/d'
		exit ;;
	daemon-reload | enable) check_units "$root"/etc/systemd/system/*.service ;;
	'' | list-units | list-unit-files | list-timers | start | stop | reload | restart | try-restart | reload-or-restart | kill | cat) ;;
	status | is-active | is-failed | is-enabled | is-system-running | reset-failed | disable | mask | unmask | reboot | poweroff) ;;
	*) reject "unknown operation $verb" ;;
	esac ;;
systemd-run)
	runs=yes flags="-q --quiet --scope -r --remain-after-exit"
	valued="--unit --description --slice --service-type --uid --gid --nice --setenv -p --property --on-active --timer-property"
	value() {
		! among "$1" "-p --property --timer-property" || among "${2%%=*}" "AccuracySec CPUQuota CPUShares MemoryLimit User Group Nice
			Environment KillMode KillSignal DefaultDependencies" || reject "unknown assignment $2"
	}
	parse "$@" ;;
systemd-analyze)
	flags="--man --no-pager"
	parse "$@"
	for file; do case $file in /*) check_units "$file" ;; esac; done ;;
journalctl)
	flags="-q --quiet -r --reverse -f --follow -a --all -b --boot -k -e -x -l --no-pager --utc --flush --show-cursor"
	valued="-u --unit -n --lines -o --output -S --since -U --until -t --identifier -p --priority --after-cursor --vacuum-size"
	value() { ! among "$1" "-o --output" || among "$2" "cat json short short-iso short-precise" || reject "unknown output format $2"; }
	parse "$@" ;;
curl)
	flags="-q -g --globoff -s --silent -S --show-error -k --insecure -f --fail -L --location -I --head -i -v -4 -6"
	valued="-m --max-time --connect-timeout --speed-limit --speed-time --retry --noproxy -o --output -w --write-out -K --config --url
		--cacert --cert --key --resolve --unix-socket -H --header -X --request -d --data --data-binary"
	config=
	value() {
		case $1:$2 in
		-K:- | --config:-)
			config=$(cat)
			for name in $(printf '%s\n' "$config" | cut -d' ' -f1); do among "--$name" "$flags $valued" || reject "unknown option $name"; done ;;
		--cert:*/*) ;;
		--cert:*) reject "NSS takes $2 for a nickname" ;;
		# NSS loads no ECDSA key. This assumes the worst of PKCS #8, too. Callers are expected to cope, so it is not logged.
		--key:*) grep -qs 'BEGIN RSA PRIVATE KEY' "$2" || exit 58 ;;
		esac
	}
	parse "$@"
	set -- "$@" --http1.1 --tls-max 1.2
	[ -z "$config" ] || { printf '%s\n' "$config" | "$real" "$@"; exit; } ;;
sync)
	parse "$@"
	[ $# = 0 ] || { echo "sync: ignoring all arguments" >&2; "$real" "$@" 2>/dev/null; exit 0; } ;;
unshare)
	runs=yes flags="-m --mount -n --net -u --uts -i --ipc -p --pid"
	parse "$@" ;;
apt-get) reject "the repositories are gone" ;;
esac
exec "$real" "$@"
