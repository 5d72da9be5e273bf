# Prints the facts for the preflight checks. Read-only, except for $MEASURE.
# $ADDRESS: the host's address in the cluster.
# $DATA: the directories whose free space matters.
# $ETCD: etcd's data directory, or empty.
# $MEASURE: "yes" to measure the sync latency there, with a temporary file.
# $RESOLV: the resolv.conf that pods get.
# $SOCKETS: the sockets of known container runtimes.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
frame "cpus"; nproc
frame "memory"; sed -n 's/^MemTotal: *\([0-9]*\) kB$/\1/p' /proc/meminfo
frame "hostname"; cat /proc/sys/kernel/hostname
# A container sees the product UUID of the machine that it runs on.
frame "container"; systemd-detect-virt --container 2>/dev/null
frame "uuid"; cat /sys/class/dmi/id/product_uuid 2>/dev/null
frame "link"; l=$(ip -o addr show 2>/dev/null | grep -F " $ADDRESS/" | head -n 1 | { read -r n l rest; echo "${l%%@*}"; })
[ -z "$l" ] || echo "$l $(cat "/sys/class/net/$l/address" 2>/dev/null) $(cat "/sys/class/net/$l/mtu" 2>/dev/null)"
frame "route"; case $ADDRESS in *:*) v=-6 ;; *) v=-4 ;; esac; ip -o $v route show default 2>/dev/null | sed -n 's/^default.* dev \([^ ]*\).*/\1/p'
frame "resolv"; sed -n 's/^nameserver[[:blank:]]//p' "$RESOLV" 2>/dev/null
frame "ipvs"; [ -e /proc/net/ip_vs ] || ! command -v modprobe >/dev/null || modprobe -qn ip_vs 2>/dev/null || echo no
# Bridged packets must pass through netfilter, so br_netfilter must be loaded, built in or loadable.
frame "bridge"; { [ -e /proc/sys/net/bridge/bridge-nf-call-iptables ] || modprobe -qn br_netfilter 2>/dev/null; } && echo yes || echo no
frame "installer"; for c in apt-get dnf; do command -v $c; done 2>/dev/null
frame "kernel"; cat /proc/sys/kernel/osrelease
frame "systemd"; systemctl --version 2>/dev/null | head -n 1
frame "nft"; nft --version 2>/dev/null || apt-cache policy nftables 2>/dev/null | grep Candidate # the version to be installed
frame "runtimes"; for s in $SOCKETS; do [ ! -S "$s" ] || echo "$s"; done
# ufw's unit is active even while ufw is disabled.
ufw=; ! command -v ufw >/dev/null || [ "$(ufw status 2>/dev/null | head -n 1)" != "Status: active" ] || ufw=ufw
firewalld=; [ "$(systemctl is-active firewalld 2>/dev/null)" != active ] || firewalld=firewalld
frame "active"; echo $ufw $firewalld
frame "ufw"; [ -z "$ufw" ] || ufw show added 2>/dev/null
# Rules count only in the zone of the cluster's interface. An interface without one is in the default zone.
# firewall-cmd hangs if the daemon does not respond. Then all rules count as missing.
zone=; [ -z "$firewalld" ] || zone=$(timeout 8 firewall-cmd --get-zone-of-interface="$l" 2>/dev/null) || { [ $? != 124 ] || firewalld=; zone=; }
frame "zone"; echo "$zone"
frame "firewalld"; [ -z "$firewalld" ] || {
	timeout 8 firewall-cmd --zone=trusted --list-sources &
	timeout 8 firewall-cmd ${zone:+--zone="$zone"} --list-rich-rules
	wait
} 2>/dev/null
frame "selinux"; cat /sys/fs/selinux/enforce 2>/dev/null
frame "readonly"; [ -w /usr ] || echo /usr
frame "noplugindir"; d=$AT_VOLUME_PLUGINS; until [ -d "$d/" ]; do d=${d%/*}; done; [ "$d" = "$AT_VOLUME_PLUGINS" ] || [ -w "$d/" ] || echo yes
# Free and total blocks and inodes for each directory, or for its nearest ancestor that exists.
above() { d=$1; while [ ! -d "$d" ]; do d=${d%/*}; d=${d:-/}; done; echo "$d"; }
frame "space"; for d in $DATA $ETCD; do stat -f -c "$d %S %a %b %d %c" "$(above "$d")" 2>/dev/null; done
frame "noexec"; findmnt -rn -o TARGET,OPTIONS -T "$(above "$AT_STORE")" 2>/dev/null | tail -n 1 | sed -n 's/ .*,noexec.*//p'
frame "fapolicyd"; [ "$(systemctl is-active fapolicyd 2>/dev/null)" != active ] || grep -qs '^permissive *= *1' /etc/fapolicyd/fapolicyd.conf ||
	grep -qs "^allow.*$AT_STATE" /etc/fapolicyd/*.rules || echo yes
frame "links"; for d in $AT_KUBELET $ETCD; do [ ! -L "$d" ] || echo "$d"; done
frame "etcd"; [ -z "$ETCD" ] || du -skx "$ETCD" 2>/dev/null | sed 's/[^0-9].*//'
frame "fsync"
if [ -n "$ETCD" ] && [ "$MEASURE" = yes ]; then
	f=$(mktemp -p "$(above "$ETCD")" .quorate-fsync-XXXXXX) && {
		n=50
		s=$(date +%s%N)
		timeout 10 dd if=/dev/zero of="$f" bs=2300 count=$n oflag=dsync conv=notrunc 2>/dev/null && echo $((($(date +%s%N) - s) / n))
		rm -f "$f"
	}
fi
frame_end
