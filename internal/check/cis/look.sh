# Read-only. Prints the facts for the CIS benchmark checks.
# $NAMES: the components' units or static pods.
# $FILES, $TREES: the files and directory trees whose modes and owners are checked.
# $SUMS: the files to hash.
# $ENCRYPTION: the API server's encryption configuration. Its keys are not printed.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# pid_of NAME: prints the main process of the unit, or else of that container in kube-system. Searching by process name would be unsafe,
# because any process can take any name.
pid_of() {
	p=$(systemctl show -p MainPID "$1.service" 2>/dev/null | cut -d= -f2-)
	if [ "${p:-0}" != 0 ]; then echo "$p"; return; fi
	pod_pid "$1" 2>/dev/null
}

for n in $NAMES; do
	p=$(pid_of "$n")
	[ -n "$p" ] || continue
	frame "argv $n"; cat "/proc/$p/cmdline" 2>/dev/null
	[ "${n%etcd*}" = "$n" ] ||
		{ frame "environment $n"; tr '\0' '\n' 2>/dev/null <"/proc/$p/environ" | grep -E '^ETCD_[A-Z_]*(_FILE|_AUTH|_TLS)='; }
	# For a pod, the path is relative to the container's root.
	c=$(tr '\0' '\n' 2>/dev/null <"/proc/$p/cmdline" | sed -n 's/^--config=//p; /^--config$/{n;p;}' | tail -n 1)
	case $n in kubelet | kube-proxy | kube-scheduler) [ -z "$c" ] || { frame "config $n"; cat "/proc/$p/root$c" 2>/dev/null; } ;; esac
done
frame "files"; stat -c '%a %U:%G %n' -- $FILES 2>/dev/null
find $TREES -type f -printf '%m %u:%g %p\n' 2>/dev/null
find $TREES -type d -printf '%m %u:%g %p/\n' 2>/dev/null
frame "sums"; sha256sum -- $SUMS 2>/dev/null
frame "providers"; redacted "$ENCRYPTION" kind
frame_end
