# See LinkScript in store.go.
while [ $# -gt 0 ]; do
	if [ -n "$3" ] && [ -s "$1" ]; then :
	elif [ ! -L "$1" ] || [ "$(readlink "$1")" != "$2" ]; then
		[ -d "${1%/*}" ] || mkdir -p "${1%/*}"
		ln -sfn "$2" "$1.new"
		mv -fT "$1.new" "$1"
	fi
	shift 3
done
