# Stops etcd and moves its log aside, if there is a log without data. Prints the new directory. Arguments: UNIT MEMBER-DIR LOG-DIR KEPT
unit=$1 member=$2 log=$3 kept=$4/$(date -u +%Y%m%dT%H%M%SZ)
set -- "$log"/*.wal
[ -f "$1" ] || exit 0
[ ! -e "$member" ] || exit 0

systemctl stop "$unit"
mkdir -p "$kept$log"
chmod 700 "$kept"
mv "$@" "$kept$log/"
echo "$kept$log"
