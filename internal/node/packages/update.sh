# Follows survey.sh, and runs its commands. If the installation fails, the repository files are restored.
[ -n "$stale" ] || { frame_end; exit; }
fail() { echo "$1" >&2; exit 1; }
[ -z "$edited" ] || fail "the packages would undo local changes to$edited"
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 RES_OPTIONS="timeout:5 attempts:1"
set -- -q -o DPkg::Lock::Timeout=60 -o Acquire::Retries=0 -o Acquire::http::Timeout=10 -o Acquire::https::Timeout=10 \
	-o APT::Get::List-Cleanup=0
[ $manager = apt-get ] || set -- --setopt=timeout=10 --setopt=retries=2 --setopt=exit_on_lock=1
kept=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)
# copy FROM TO: copies the repository files from below one directory to below another.
copy() {
	echo "$repositories" | while read -r file; do
		[ -z "$file" ] || { (umask 077 && mkdir -p "$2${file%/*}") && cp -p "$1$file" "$2$file"; } || exit 1
	done
}
copy "" "$kept" || exit 1
# An unrelated repository may fail to refresh, so only the installation counts.
output=$({ eval "$(switch_commands "$@")"; eval "$(install_command "$@")"; } 2>&1 </dev/null)
status=$?
[ $status = 0 ] || copy "$kept" ""
systemctl daemon-reload
# Another process may have been waiting for the package manager's lock.
if [ $status = 0 ] || { [ $manager = apt-get ] && [ "$(apt-mark showhold $held | wc -w)" -lt "$(echo $held | wc -w)" ]; }; then
	tries=0
	until eval "$(hold_commands)" >&2 </dev/null; do
		[ $((tries += 1)) -lt 120 ] || fail "could not hold$held again"
		sleep 5
	done
fi
# A host keeps the copy of a repository's key that it has downloaded, although upstream extends the key before it expires.
if [ $status != 0 ] && echo "$output" | grep -E "$path" | grep -qE 'EXPKEYSIG|KEYEXPIRED|Expired on'; then
	fail "its copy of the Kubernetes repository's signing key has expired"
fi
[ $status = 0 ] || fail "$(echo "$output" | grep -m 1 -E '^(E: |Error: |W: Failed)' || echo "$output")"
frame kept
[ -z "$repositories" ] || echo "$kept"
frame_end
