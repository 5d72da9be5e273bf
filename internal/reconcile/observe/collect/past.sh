# Prints what the name $1 would resolve to if /etc/hosts had the content on stdin. It bypasses systemd-resolved and nscd, which use the
# real file. All mounts are in a private namespace, so nothing changes on the host.
command -v unshare >/dev/null || { echo "unshare is not installed; install util-linux" >&2; exit 1; }
exec unshare -m sh -euc '
mount --make-rprivate /
export LC_ALL=C
bind() { [ ! -e "$2" ] || mount --bind "$1" "$2"; }
resolv=/run/systemd/resolve/resolv.conf
mount -t tmpfs -o size=4m,mode=755 quorate /mnt
cat >/mnt/hosts
echo "hosts: files dns" >/mnt/nsswitch.conf
mount --bind /mnt/hosts /etc/hosts
bind /mnt/nsswitch.conf /etc/nsswitch.conf
[ ! -e $resolv ] || bind $resolv /etc/resolv.conf
[ ! -d /run/nscd ] || mount -t tmpfs quorate /run/nscd
n=0
timeout 4 getent ahosts "$1" >/mnt/leads || n=$?
head -n 64 /mnt/leads
case $n in 0 | 2) ;; 124) echo silent ;; *) exit $n ;; esac' sh "$1"
