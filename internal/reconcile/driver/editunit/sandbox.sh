# Sets $image to the sandbox image, and adds the directory of containerd's binary to the PATH, because ctr is there too. Exits if either is
# unknown. $1: containerd's unit; $2: its configuration file.
p=$(systemctl show -p MainPID "$1" | cut -d= -f2-); d=$(readlink "/proc/$p/exe") || exit 0; PATH=${d%/*}:$PATH
image=$(sed -nE "s/^ *sandbox(_image)? *= *['\"]([^'\"]+)['\"].*/\2/p" "$2" | head -n 1)
[ -n "$image" ] || exit 0
