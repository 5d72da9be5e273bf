# Prints the units that run the cluster's components, and their files. Read-only: it writes nothing and runs none of the cluster's
# binaries.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
frame "arch"; uname -m
frame "hostname"; cat /proc/sys/kernel/hostname
frame "address"; ip -o addr show scope global 2>/dev/null | sed '/ kube-ipvs0 /d'
frame "now"; date +%s
# One line per unit: component, PID, unit, binary, and arguments in base64. Further processes, such as nginx workers, are skipped.
seen=
frame "running"
L=$(find /proc/[0-9]*/exe -maxdepth 0 -printf '%p %l\n' 2>/dev/null)
# nginx may be installed under any name, but its master process always has the same title.
masters=$(for f in $(grep -zls '^nginx: master process' /proc/[0-9]*/cmdline); do
	[ "$(head -c 6 "$f" 2>/dev/null)" != nginx: ] || printf ' %s ' "${f%/cmdline}/exe"
done)
R=$(while read -r f e; do
	e=${e%% *}
	n=${e##*/}
	case $masters in *" $f "*) n=nginx ;; esac
	case $n in
	dockerd-current) n=dockerd ;; # CentOS 7
	kube-apiserver | kube-controller-manager | kube-scheduler | kubelet | kube-proxy | etcd | containerd | crio | dockerd | nginx | haproxy | keepalived) ;;
	*) continue ;;
	esac
	p=${f#/proc/} p=${p%/exe}
	g=$(sed -nE 's/^(0::|[0-9]+:name=systemd:)//p' "/proc/$p/cgroup" 2>/dev/null | head -n 1)
	case $g in *.service) g=${g##*/} ;; *) continue ;; esac
	case " $seen " in *" $g "*) continue ;; esac
	[ "$n $g" != "containerd docker.service" ] || continue # dockerd has started it
	seen="$seen $g"
	echo "$n $p $g $e $(base64 -w 0 2>/dev/null <"/proc/$p/cmdline")"
done <<END
$L
END
)
# Like failing_units, for the enabled kubelet and container runtime. They stay inactive after a boot if a unit that they require fails.
stopped_node_units() {
	stopped=$(systemctl list-units --all --plain --no-legend --type=service --state=inactive,failed,activating | grep -o '^[A-Za-z0-9][^ ]*')
	# shellcheck disable=SC2086
	[ -z "$stopped" ] || systemctl show -p Id,ExecStart,UnitFileState $stopped | awk -v RS= '
		function value(key) { return match($0, key "=[^ \n]+") ? substr($0, RSTART + length(key) + 1, RLENGTH - length(key) - 1) : "" }
		{ name = value("path"); sub(/.*\//, "", name); sub(/-current$/, "", name) }
		name ~ /^(kubelet|dockerd|containerd)$/ && value("UnitFileState") == "enabled" { print name, value("Id"), value("path") }'
}
# Units without a process get the PID 0. A running etcd may belong to another cluster, so it does not stand in for one that fails.
R="$R
$({ failing_units; stopped_node_units 2>/dev/null; } | sort -u | while read -r n u e; do
	[ "$n" = etcd ] && running=" $u " || running="^$n "
	echo "$R" | grep -q -e "$running" || echo "$n 0 $u $e"
done)"
echo "$R"
# shellcheck disable=SC2046 # one argument for each unit
unit_files $(echo "$R" | cut -d' ' -f3 | sort -u)
# shellcheck disable=SC2046
[ -z "$(echo $R)" ] || inventory $(echo "$R" | cut -d' ' -f3 | sort -u)
frame "dockershim"; echo "$R" | while read -r n _ u _; do [ "$n" != kubelet ] || { find_dockershim "$u"; echo "$dockershim"; }; done
# Kubeconfigs in home directories, which administrators and their jobs use.
frame "homes"; for f in /root/.kube/config /home/*/.kube/config; do [ -f "$f" ] && echo "$f"; done
frame_end
