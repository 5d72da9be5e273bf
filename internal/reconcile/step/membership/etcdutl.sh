# Prints nothing if the host's etcdutl has the flags that recover.sh needs, or if there is none. Otherwise it prints the path, and on a
# second line the error if the binary fails.
[ -e $AT_TOOLS/etcdutl ] || exit 0
if help=$($AT_TOOLS/etcdutl snapshot restore --help 2>&1); then
	case $help in *--bump-revision*) ;; *) readlink -f $AT_TOOLS/etcdutl ;; esac
else
	status=$?
	readlink -f $AT_TOOLS/etcdutl
	printf 'exit status %s: %s\n' $status "$help"
fi
