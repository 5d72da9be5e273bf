# Prints what runs on a host. Read-only: it writes nothing and runs none of the cluster's binaries.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
BINARIES='kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy etcd containerd crio dockerd cri-dockerd nginx haproxy keepalived kube-vip'
frame "arch"; uname -m
frame "hostname"; cat /proc/sys/kernel/hostname
frame "os"; sed -n 's/^PRETTY_NAME=//p' /etc/os-release
frame "address"; ip -o addr show scope global 2>/dev/null | sed '/ kube-ipvs0 /d'
frame "now"; date +%s
frame "marker"; cat $AT_MARKER 2>/dev/null
frame "hosts"; cat /etc/hosts 2>/dev/null
# One line per process: name, cgroup, arguments in base64 and, for etcd, its ETCD_* variables in base64.
frame "processes"
for f in $(grep -zlsE "^(.*/)?($(echo $BINARIES | tr ' ' '|'))$|^nginx: master " /proc/[0-9]*/cmdline); do
	IFS= read -r n 2>/dev/null <<END
$(tr '\0' '\n' 2>/dev/null <"$f")
END
	case $n in "nginx: master "*) n=nginx ;; esac
	n=${n##*/} p=${f%/cmdline} e=
	case " $BINARIES " in *" $n "*) ;; *) continue ;; esac
	! is_workload "${p#/proc/}" "$n" || continue
	g=$(sed -nE '/^(0::|[0-9]+:name=systemd:)/{s///p;q}' "$p/cgroup" 2>/dev/null)
	[ "$n" != etcd ] || e=$(grep -zs '^ETCD_' "$p/environ" | base64 -w 0)
	echo "$n ${g:-/} $(base64 -w 0 <"$f") $e"
done
F=$(failing_units)
frame "failing"; echo "$F"
# A unit that keeps failing has no process, so its flags come from its files.
U=$(echo "$F" | cut -d' ' -f2); unit_files $U
frame "first"; sed -nE 's/^(0::|[0-9]+:name=systemd:)//p' /proc/1/cgroup | head -n 1
for f in "$AT_CNI_CONF"/*; do [ -f "$f" ] && { frame "cni $f"; cat "$f"; }; done
frame "kubelet-access"; systemctl show $UNIT_KUBELET.service 2>/dev/null | grep -E '^IPAddress(Allow|Deny)='
frame "sockets"; ss -Htlnp 2>/dev/null
# Each active timer, followed by kubeadm and the etcd tools if it runs them directly or from a script.
frame "timers"
T=$(systemctl list-units --plain --no-legend --type=timer --state=active 2>/dev/null | cut -d' ' -f1)
[ -z "$T" ] || U=$(systemctl show -p Unit -- $T | cut -d= -f2-)
# systemctl separates the units with an empty line.
[ -z "$T" ] || { systemctl show -p TriggeredBy -p ExecStart -- $U; echo; } | {
	t='' e=''
	while read -r l; do
		case $l in
		TriggeredBy=*) for w in ${l#*=}; do case $w in *.timer) t=$w ;; esac; done ;;
		ExecStart=*) e="$e $l" ;;
		'')
			scripts=
			for w in $e; do w=${w#*=}; case $w in /*) [ ! -f "$w" ] || scripts="$scripts $w" ;; esac; done
			tools=$({ echo "$e"; grep -Ihsv '^[[:space:]]*#' /dev/null $scripts; } | grep -owE 'kubeadm|etcdctl|etcdutl')
			[ -z "$t" ] || echo "$t" $tools
			t='' e=''
			;;
		esac
	done
}
frame "needs"; for n in curl ss ip; do command -v $n >/dev/null 2>&1 || echo "$n"; done
frame_end
