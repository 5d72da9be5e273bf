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
# previous FILE: prints the copy that a package manager saved within an hour of the file's last change, or before it deleted the file.
previous() {
	changed=$(stat -c %Z "$1") || changed=0
	for copy in "$1.dpkg-old" "$1.dpkg-bak" "$1.rpmsave" "$1.rpmorig"; do
		[ -s "$copy" ] && [ "$(stat -c %Z "$copy")" -gt $((changed - 3600)) ] && echo "$copy" && return
	done
} 2>/dev/null
without_cri="^disabled_plugins.*[\"'.]cri[\"']"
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
	if grep -qsE '^[^#]*(disabled_plugins|imports)' "$f" && as_owner "$p/exe" --config "$f" config dump | grep -qE "$without_cri"; then
		echo "$f"
		frame "cri previous"
		if old=$(previous "$f") && dump=$(as_owner "$p/exe" --config "$old" config dump); then
			echo "$dump" | grep -qE "$without_cri" || echo "$old"
		fi
		frame "cri only"; grep -oE "^ *disabled_plugins *= *\[ *[\"'][a-z0-9.]*cri[\"'] *\]" "$f"
	fi
	# An empty gRPC request for each version of CRI. The status 12 means that the service does not exist.
	frame "cri"
	curl -V --noproxy '*' | grep -qw HTTP2 || continue # on an old host, only the configuration is checked
	for api in v1 v1alpha2; do
		printf '\0\0\0\0\0' | curl -qs --noproxy '*' -m 1 --http2-prior-knowledge --unix-socket $AT_CONTAINERD_SOCKET -D - -o /dev/null \
			-H 'content-type: application/grpc' --data-binary @- "http://localhost/runtime.$api.RuntimeService/Version" 2>/dev/null |
			grep -q '^grpc-status: 12' || break
		[ $api = v1 ] || echo absent
	done
done
# The previous versions of the kubelet's drop-ins and environment files, each with the names of its flags.
frame "kubelet previous"
for f in $(timeout 3 systemctl show -p DropInPaths -p EnvironmentFiles $UNIT_KUBELET 2>/dev/null | grep -o '/[^ ]*'); do
	! old=$(previous "$f") || echo "$old $(grep -v '^ *#' "$old" | grep -oE -- '--[a-z0-9-]+' | tr '\n' ' ')"
done
frame_end
