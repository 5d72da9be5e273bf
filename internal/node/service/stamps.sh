# Prints the stamps and versions of the processes of all units and static pods, and the API server's lists of etcd servers. It then lists
# those that have exited since they were found, because they would seem to run without a stamp. A zombie has no memory pages. A process
# whose statm is merely unreadable is not listed. The variables are StampEnv and VersionEnv in service.go.
frame "stamps"; [ -n "$environs$cmdlines" ] &&
	grep -zHsE '^(QUORATE_CONFIG=|QUORATE_VERSION=|--etcd[-_]servers|([a-z0-9./]*#)?https?://)' $environs $cmdlines | tr '\0' '\n'
frame "exited"; for f in $environs; do
	pages=; read -r pages l 2>/dev/null <"${f%/*}/statm"
	[ -d "${f%/*}" ] && [ "$pages" != 0 ] || echo "${f%/*}"
done
