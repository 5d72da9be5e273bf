# Runs the operator's script, at most once for each directory. $1 is that directory, $2 the host's name, and $3 the script's text.
# The rest are the script's arguments.
dir=$1
umask 022
mkdir -p "${dir%/*}" && chmod 0700 "${dir%/*}" && mkdir "$dir" || exit 1
printf %s "$3" >"$dir/script" && cat /proc/sys/kernel/random/boot_id >"$dir/boot" || exit 1
sync "$dir/boot" "$dir" "${dir%/*}"
export QUORATE_HOST="$2"
shift 3
# The interpreter is called directly, because the directory may be mounted with noexec.
read -r first <"$dir/script"
case $first in '#!'*) interpreter=${first#??} ;; *) interpreter=/bin/sh ;; esac
set -f
$interpreter "$dir/script" "$@" </dev/null >"$dir/output" 2>&1
echo $? >"$dir/status"
sync "$dir/status" "$dir/output" "$dir"
