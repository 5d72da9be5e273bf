# Prints the lines that have one of the addresses in $1, each after its path. The other arguments list the files of API clients.
addresses=$1; shift
[ ! -e $pending_restarts ] || echo pending
{ shared_files; printf '%s\n' "$@"; } | cut -d' ' -f2- | sort -u | tr '\n' '\0' | xargs -0 grep -HsiwF -e "$addresses" || true
