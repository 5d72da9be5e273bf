# busy: prints "NAME (process PID)" if a process holds a lock of the package manager.
busy() {
	while read -r _ kind _ _ pid _; do
		[ "$kind" = POSIX ] || continue # dpkg uses POSIX locks; this also skips waiters
		for f in /proc/"$pid"/fd/*; do
			case " $AT_PACKAGE_LOCKS " in *" $(readlink "$f") "*) read -r name <"/proc/$pid/comm" && echo "$name (process $pid)" && return ;; esac
		done
	done </proc/locks
}

# run COMMAND...: sets $output to the command's output, and $mirror_error if it could not reach a package mirror.
run() {
	output=$("$@" 2>&1)
	set -- $?
	mirror_error=$(printf '%s\n' "$output" | grep -m 1 -oE "(Could not connect|Unable to connect|Cannot initiate|Temporary failure resolving|Could not resolve|Curl error \((6|7|28)\)).*" || echo "$mirror_error")
	return $1
}

# get DEBIAN REDHAT: installs the packages in the list for this distribution. Existing configuration files are kept, or dpkg would prompt.
# Timeouts are short, so that an unreachable mirror is reported within seconds.
get() {
	export DEBIAN_FRONTEND=noninteractive LC_ALL=C RES_OPTIONS="timeout:5 attempts:1"
	export NEEDRESTART_SUSPEND=1 # or Ubuntu restarts services with outdated libraries, on all hosts at once
	mirror_error=
	if command -v apt-get >/dev/null; then
		apt="apt-get -q -y -o DPkg::Lock::Timeout=600 -o Acquire::Retries=0 -o Acquire::http::Timeout=10 -o Acquire::https::Timeout=10"
		missing=$1
		set -- $apt --no-install-recommends -o Dpkg::Options::=--force-confold install $1
		run "$@" && return
		if [ -z "$mirror_error" ]; then
			run $apt update || printf '%s\n' "$output" >&2 # an unrelated repository may have failed
			run "$@" && return
		fi
	elif command -v dnf >/dev/null; then
		missing=$2
		run dnf install -y --setopt=timeout=10 --setopt=retries=2 $2 && return
	else
		output="neither apt-get nor dnf is there; install by hand: $1"
	fi
	printf '%s\n' "$output" >&2
	[ -z "$mirror_error" ] || echo "its package mirror does not respond ($mirror_error); configure a working one, or install manually: $missing" >&2
	exit 1
}
