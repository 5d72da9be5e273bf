# Read-only. Compares running components with their files. Arguments: NAME:PID.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# as_owner BINARY ARGUMENT...: runs a binary as the user who could have changed it.
as_owner() {
	owner=$(stat -L -c %u:%g "$1") binary=$1
	shift
	timeout 4 chroot --userspec="$owner" / /proc/self/fd/3 "$@" 3<"$binary" </dev/null
} 2>/dev/null
version() { as_owner "$1" --version | grep -oE 'v?[0-9]+\.[0-9]+\.[0-9]+' | head -n 1; }
# files PATTERN: prints the absolute paths that the matching flags of the process $p have as their values.
files() {
	tr '\0' '\n' <"$p/cmdline" | awk -v flag="^--?($1)=/" 'last ~ /^-[^=]*$/ && !/^-/ { $0 = last "=" $0 }
		{ last = $0 } $0 ~ flag { sub(/^[^=]*=/, ""); print }' | sort -u
} 2>/dev/null
for c; do
	n=${c%:*} p=/proc/${c#*:}
	frame "lost $n"
	files 'config|(auth[a-z]*-)?kubeconfig|[a-z-]*(cert|key|ca)-?file|kubelet-client-(certificate|key)' | while read -r f; do
		[ "$n" = containerd ] || [ -s "$f" ] || [ -s "$p/root$f" ] || [ ! -e "$p/exe" ] || echo "$f"
	done
	frame "binary $n"
	f=$({ tr '\0' '\n' <"$p/cmdline"; } 2>/dev/null | head -n 1)
	case $f in /*/"$n")
		if [ "$p/root" -ef / ] && [ ! "$p/exe" -ef "$f" ]; then
			new=none; [ ! -s "$f" ] || new=$(version "$f")
			echo "$f $(version "$p/exe") $new"
		fi ;;
	esac
	grep -qsx containerd "$p/comm" || continue # the unit of an adopted runtime may be Docker's or CRI-O's
	f=$(files 'c|config') f=${f:-$AT_CONTAINERD_CONFIG}
	frame "cri disabled"
	! grep -qsE '^[^#]*(disabled_plugins|imports)' "$f" ||
		! as_owner "$p/exe" --config "$f" config dump | grep -qE "^disabled_plugins.*[\"'.]cri[\"']" || echo "$f"
	# An empty gRPC request for each version of CRI. The status 12 means that the service does not exist.
	frame "cri"
	for api in v1 v1alpha2; do
		printf '\0\0\0\0\0' | curl -qs --noproxy '*' -m 1 --http2-prior-knowledge --unix-socket $AT_CONTAINERD_SOCKET -D - -o /dev/null \
			-H 'content-type: application/grpc' --data-binary @- "http://localhost/runtime.$api.RuntimeService/Version" 2>/dev/null |
			grep -q '^grpc-status: 12' || break
		[ $api = v1 ] || echo absent
	done
done
frame_end
