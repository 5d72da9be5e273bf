# Lists the files below $PLACES that contain one of the addresses in $1. It skips kubeadm's files, and those of the system's networking,
# which match $KNOWN.
export LC_ALL=C
set -- $1
for a; do set -- "$@" -e "$a"; shift; done
timeout 5 grep -rIlwF -D skip "$@" $PLACES 2>/dev/null | grep -vE "^($AT_KUBERNETES/|$KNOWN)" | head -n 100
