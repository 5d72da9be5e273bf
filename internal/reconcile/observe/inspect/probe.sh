# Read-only, except for caches in the runtime directory. Prints the facts about this host, in frames (see host.Frames).
# It needs the layout's variables, those of service.ProbeVars, and those of preamble in probe.go, which include:
# $PATHS: the files to hash.
# $PEMS: the certificates to print, as CERT:KEY.
# $KEYS: the shared keys to print.
# $NEEDS, $SYSCTLS: the required commands and kernel settings.
# $ETCDS: the client URLs of the etcd members.
# $ENDPOINT: the control plane endpoint, as HOST:PORT.
# $FORMER: the ports of former endpoints.
# It prefers builtins, because starting a process is slow on a busy host.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# The frames are sent at the end. Until then, a dot on stderr shows that the script has advanced, at most once a second.
frame() {
	printf '\n%s %s\n' "$quorate_mark" "$1"
	read -r uptime_now _ </proc/uptime
	[ "${uptime_now%.*}" = "${uptime_shown:=${uptime_now%.*}}" ] || { uptime_shown=${uptime_now%.*}; printf . >&2; }
}
# show FILE: like cat, for a short text file that need not exist.
show() { [ -f "$1" ] || return 0; while IFS= read -r l || [ -n "$l" ]; do printf '%s\n' "$l"; done <"$1"; }
frame "os"; show /etc/os-release
U=$(uname -rm) # the release always comes first
frame "arch"; echo "${U##* }"
frame "kernel"; echo "${U% *}"
frame "systemd"; is_old=; ! old_host || is_old=yes; echo "$systemd"
frame "machine-id"; show /etc/machine-id
frame "swap"; [ ! -f /proc/swaps ] || { read -r l; while read -r l; do echo "$l"; done; } </proc/swaps
frame "cgroup"; [ -f /sys/fs/cgroup/cgroup.controllers ] && echo v2 || echo v1
frame "resolv"; [ -e /run/systemd/resolve/resolv.conf ] && case $(show /etc/resolv.conf) in *127.0.0.53*) echo /run/systemd/resolve/resolv.conf ;; esac
frame "cloud-init"; [ ! -e /etc/cloud/cloud.cfg ] || echo yes
frame "selinux"; [ ! -e /sys/fs/selinux/enforce ] || echo yes
frame "readonly"; [ -w /usr ] || echo yes
frame "room"; stat -f -c '%a %S' $AT_STORE ${AT_STORE%/*/*} 2>/dev/null
frame "marker"; show $AT_MARKER
frame "check-pending"; [ ! -e $AT_CONFIG/check-pending ] || echo yes
frame "baseline"; [ ! -e $AT_BASELINE ] || echo yes
frame "demotion"; [ ! -e $AT_DEMOTION ] || echo yes
frame "pods-unverified"; [ ! -e $AT_CONFIG/pods-unverified ] || echo yes
frame "roll"; show $AT_ROLL_RECORD
frame "rolling"; [ ! -d $AT_ROLLS ] || systemctl is-active quorate-roll.service 2>/dev/null
frame "foreign"
for f in $AT_FOREIGN; do [ -e "$f" ] && echo "$f"; done
for f in $AT_MANIFESTS/*.yaml; do
	n=${f##*/} n=${n%.yaml}
	[ -e "$f" ] || continue
	case " $MADE " in *" $n "*) [ ! -e $AT_MARKER ] || continue ;; esac # kubeadm wrote it for quorate
	echo "$f"
done
set --
for u in $UNIT_ETCD $UNIT_API_SERVER $UNIT_CONTROLLER_MANAGER $UNIT_SCHEDULER $UNIT_KUBELET $UNIT_KUBE_PROXY $UNIT_FRONT_DOOR $UNIT_BALANCER \
	$UNIT_HAPROXY $UNIT_KEEPALIVED; do
	f=$AT_UNITS/$u.service # a masked unit does not count
	[ -e "$f" ] && { [ ! -L "$f" ] || [ "$(readlink "$f")" != /dev/null ]; } || continue
	case " $PODS " in *" $u "*) echo "$f" ;; *) set -- "$@" "$f" ;; esac # it would run beside the static pod
done
[ $# = 0 ] || grep -L '^X-Quorate=' "$@" 2>/dev/null
frame "address"; ip -o addr show 2>/dev/null | sed '/ kube-ipvs0 /d' # it has the addresses of Services, on every node
frame "near"; ip -o route show table all type unicast 2>/dev/null | grep -v -e ' via ' -e '^fe80:'
frame "advertised" # interfaces that would lose their routers if the host forwarded IPv6
case $SYSCTLS in *ipv6*) ip -o -6 route show proto ra 2>/dev/null | sed -n 's/.* via .* dev \([^ ]*\).*/\1/p' | sort -u | while read -r l; do
	! grep -qsx 1 "/proc/sys/net/ipv6/conf/$l/accept_ra" || echo "$l"
done ;; esac
frame "sums"; sha256sum $PATHS $AT_BALANCER_CONFIG $AT_NAMES $AT_NAMES_UNIT $AT_NAMES_HOOK 2>/dev/null
frame "modes"; stat -L -c '%a %U:%G %n' $PATHS 2>/dev/null
# For each binary: its link target, its digest, and its resolved path, whose directory is named after the expected digest.
frame "links"; set --
L=$(find -H $AT_BIN $AT_CNI_BIN $AT_COMMANDS $AT_OPT_COMMANDS -mindepth 1 -maxdepth 1 ! -name '.*' -printf '%p %l\n' 2>/dev/null)
while read -r f l; do
	case $f in $AT_COMMANDS/* | $AT_OPT_COMMANDS/*) case $l in $AT_VERSIONS/*) ;; *) continue ;; esac ;; esac
	[ ! -s "$f" ] || echo "$f $l"
	[ ! -f "$f" ] || set -- "$@" "$f"
done <<END
$L
END
digests_for=10 # a reboot clears the cache, and hashing everything would exceed the probe's timeout on a slow host
frame "programs"; if [ -z "${NO_CACHE:-}" ]; then digests "$@"; else (AT_RUN=/dev/null; digests "$@"); fi
frame "brought"; for f in $AT_VERSIONS/*; do [ ! -s "$f" ] || echo "$f"; done # including those that no service uses yet
frame "stored"; [ $# = 0 ] || { printf '%s\n' "$@"; readlink -f -- "$@"; }
# @SERVICES@
# @OVERRIDES@
# Find the container runtimes in $RUNTIMES (UNIT:SOCKET) by their units and, on a host without the marker file, by their sockets. Any but
# the layout's runtime counts only while it listens. Some still name their socket by its path in /var/run.
frame "runtimes"; k=; [ -e $AT_MARKER ] || k=$(ss -Hxl 2>/dev/null)
for r in $RUNTIMES; do
	n=${r%%:*} r=${r#*:}
	case $k in *" $r "* | *" /var$r "*) ;; *) r= ;; esac
	if unit_file $n.service && [ -f "$unit_file" ]; then
		if grep -q '^X-Quorate=' "$unit_file"; then n=quorate r=$unit_file
		elif [ -n "$r" ] || [ $n = $UNIT_CONTAINERD ]; then r=$unit_file; fi
	fi
	[ -z "$r" ] || echo "$n $r"
done
[ -z "${docker:-}" ] || echo "cri-dockerd kubelet"
frame "uses"; [ ! -e $AT_MARKER ] || show $AT_RUNTIME
frame "own"; echo "$at_api $at_etcd"
# Succeeds if etcd answers TLS handshakes, but not a request that needs no quorum. A member that waits for its first leader answers neither.
etcd_rejects_client() {
	u=https://$at_etcd:$PORT_ETCD_CLIENT/version
	curl -qgsk --noproxy '*' -m 1 -o /dev/null "$u"
	case $? in 0 | 7 | 28) return 1 ;; esac
	{ curl -qgsk --noproxy '*' -m 1 --cert "$AT_ETCD_CLIENT_CERT" --key "$AT_ETCD_CLIENT_KEY" "$u" ||
		retry_with_openssl $? 1 "$u" "$AT_ETCD_CLIENT_CERT" "$AT_ETCD_CLIENT_KEY"; } >/dev/null 2>&1
	case $? in 0 | 7 | 28) return 1 ;; esac
}
frame "etcd"
serves=yes
if is_up $UNIT_ETCD; then
	H=$(response $UNIT_ETCD.1); echo "health $H"
	case $H in *'"health":"true"'*) ;; *) is_active $UNIT_ETCD && serves= ;; esac
	L=$(response $UNIT_ETCD.2); echo "local $L"
	case $(response $UNIT_ETCD.3) in 404*) echo "responds yes" ;; esac
	if [ -n "${ETCD_NEEDS_CLIENT:-}" ] && [ -z "$H$L" ] && etcd_rejects_client; then echo "client rejected"; fi
fi
# Check for data after the health check, so that a member that has just started is not seen as healthy but empty.
frame "bootstrapped"; [ -e $AT_BOOTSTRAPPED ] && echo yes
frame "data"; [ -d $AT_ETCD_DATA/member ] && echo yes
# Every WAL file starts with the cluster ID.
frame "wal"; for f in $AT_ETCD_LOG/*.wal; do :; done; [ -f "$f" ] && od -A n -v -t x1 -N 128 "$f"
# etcd has a database open, and it is not in that directory. The process may exit meanwhile, so its own directory is checked last.
frame "data-elsewhere"; v=
for f in $cmdlines; do
	p=${f%/cmdline}
	read -r l 2>/dev/null <$p/comm && [ "$l" = etcd ] && grep -qsz ":$PORT_ETCD_CLIENT" $f $p/environ || continue
	d=$(find $p/fd -lname '*/member/snap/db' -printf %l -quit 2>/dev/null) d=${d%/snap/db}
	if [ "$p/root$d" -ef $AT_ETCD_DATA/member ]; then v= && break; fi
	[ -z "$d" ] || [ ! -d "$p/root$d" ] || v=yes
done
echo $v
frame "superseded"; show $AT_SUPERSEDED
frame "move"; show $AT_MOVE
frame "addressed"; grep -A 1 -hsE '^[^#]*--(node.ip|advertise.address|listen-peer-urls)' $AT_UNITS/$UNIT_ETCD.service $AT_KUBELET_FLAGS \
	$AT_UNITS/$UNIT_KUBELET.service $AT_UNITS/$UNIT_KUBELET.service.d/*.conf $AT_CONF/kubelet*.env /etc/default/kubelet /etc/sysconfig/kubelet \
	$AT_MANIFESTS/$UNIT_ETCD.yaml $AT_MANIFESTS/$UNIT_API_SERVER.yaml $AT_UNITS/$UNIT_API_SERVER.service
frame "redirect"; [ ! -e $AT_REDIRECT ] || { echo added; for f in ip ip6; do nft -n list table $f quorate_redirect 2>/dev/null; done; }
frame "unfenced"; [ -e $AT_UNFENCED ] && echo yes
# The recovery of which this host is the survivor. Staged data is stale if etcd's own data has changed since.
frame "recovery"; show $AT_RECOVERY
frame "staged"; for d in $AT_ETCD_DATA/.quorate-recovery-*; do
	[ -d "$d/member" ] || continue
	[ -d $AT_ETCD_DATA/member ] && [ -n "$(find $AT_ETCD_DATA/member -newer "$d" -print -quit)" ] && s=stale || s=fresh
	echo "${d#*.quorate-recovery-} $s"
done
frame "replaced"; [ -d $AT_ETCD_DATA/.quorate-old/member ] && echo yes
# The member cannot start, because its Raft log lacks entries that it has acknowledged to its peers.
frame "lost"
is_active $UNIT_ETCD || { [ -d $AT_ETCD_DATA/member ] && recent_log $UNIT_ETCD | grep -qF 'Was the raft log corrupted, truncated, or lost' && echo yes; }
# The last fatal line since etcd last opened its database, and the newest snapshot.
if ! is_active $UNIT_ETCD && [ -d $AT_ETCD_DATA/member ]; then
	frame "etcd-fatal"
	if [ -e "$AT_MANIFESTS/$UNIT_ETCD.yaml" ] && [ -n "$dockershim" ]; then
		[ "$docker_images" = failed ] || docker_logs $UNIT_ETCD 1 --tail 1000
	elif [ -e "$AT_MANIFESTS/$UNIT_ETCD.yaml" ]; then
		ls -t $AT_POD_LOGS/kube-system_$UNIT_ETCD-*/*/*.log | head -n 1 | xargs -r tail -n 1000 | cut -d ' ' -f 4-
	else
		timeout 5 journalctl -q -u $UNIT_ETCD -n 1000 -o cat --no-pager
	fi 2>/dev/null | awk '/"msg":"starting etcd server"/ { l = "" }
		/^(panic: |unexpected fault address|flag provided)|"level":"(fatal|panic)"/ { l = $0 } END { print substr(l, 1, 1000) }'
fi
if [ -d $AT_SNAPSHOTS ] && ! is_active $UNIT_ETCD; then
	frame "etcd-snapshot"; ls -t $AT_SNAPSHOTS/*.db 2>/dev/null | head -n 1
fi
R=
frame "readyz"; is_up $UNIT_API_SERVER && { R=$(response $UNIT_API_SERVER.1); echo "$R"; [ "$R" = ok ] || ! is_active $UNIT_API_SERVER || serves=; }
# Check that the API server's certificate is valid for the endpoint's name.
frame "name"; [ "$R" != ok ] || case $(response name) in
'' | 000) check_name 3 $AT_CA_CERT "$at_api:$PORT_API_SERVER" "https://$ENDPOINT/"; echo $? ;; # the reason
*) echo 0 ;;
esac
# A server that is no longer ready may be waiting for an unresponsive etcd member. curl exits with 28 on a timeout, but not on a refusal.
frame "silent"; [ -n "$serves" ] || { for u in $ETCDS; do { curl -qsk --noproxy '*' -m 2 -o /dev/null $u/; [ $? -ne 28 ] || echo "$u"; } & done; wait; }
# The kubelet's route to the API: the servers in its kubeconfig, of which the parser picks one, and what their names resolve to here.
S=$(redacted $AT_KUBELET_CONF server) k= server_ports=
frame "server"; printf '%s\n' "$S"
while [ "$S" != "${S#*://}" ]; do
	S=${S#*://} n=${S%%[/,\}\"\'[:space:]]*} p=${n##*:}
	case $p in '' | *[!0-9]*) p=443 ;; *) n=${n%:*} ;; esac
	server_ports="$server_ports or dport = :$p"
	case "$k " in *" $n "*) continue ;; *) k="$k $n" ;; esac
	case $n in *[!A-Za-z0-9._-]*) ;; *[a-z]*) frame "resolved $n"; timeout 2 getent ahosts "$n" 2>/dev/null ;; esac
done
frame "endpoint"; [ -z "${RESOLVE:-}" ] || timeout 2 getent ahosts "$RESOLVE" 2>/dev/null
frame "keepalived"; ! is_up $UNIT_API_SERVER || pidof keepalived
# quorate-lb's active configuration.
frame "balancer"; is_up $UNIT_BALANCER && response $UNIT_BALANCER.1
# The state of HAProxy's backends.
frame "rotation"; is_up $UNIT_HAPROXY && { @ROTATION@; }
# The path of nginx's stream module, or where its package will install it.
stream=$AT_FRONT_DOOR_STREAM
if [ ! -e $stream ] && { [ -e $AT_FRONT_DOOR_STREAM64 ] || ! command -v apt-get && command -v dnf; } >/dev/null 2>&1; then stream=$AT_FRONT_DOOR_STREAM64; fi
frame "stream"; echo $stream
frame "needs"; for n in $NEEDS; do case $n in "$AT_FRONT_DOOR_STREAM") [ -e $stream ] ;; /*) [ -e "$n" ] ;; *) command -v "$n" >/dev/null 2>&1 ;; esac || echo "$n"; done
frame "sysctls"
for k in $SYSCTLS; do
	f=/proc/sys v=; IFS=.; for l in $k; do f=$f/$l; done; unset IFS
	[ ! -f "$f" ] || read -r v <"$f"
	if [ "$v" = 0 ]; then # find the file that sets it
		for f in "${AT_SYSCTLS%/*}"/*.conf; do [ "$f" = $AT_SYSCTLS ] || ! grep -qs "^[^#;]*${k##*.}" "$f" || v="0, by $f"; done
	fi
	echo "$k=$v"
done
# The list of images is cached until the ctime of the runtime's database changes.
# A database that is older than the socket may be a leftover from before the runtime's root directory was moved.
frame "images"
key= list= why= v=$(stat -c '%d:%i:%s:%.9Z' $AT_CONTAINERD_IMAGES 2>/dev/null)
[ ! -f $AT_RUN/images ] || { read -r key; while read -r l; do list="$list$l$NL"; done; } <$AT_RUN/images
if [ -n "$dockershim" ]; then
	list=$(echo "$docker_images" | cut -s -d ' ' -f 2)
	[ "$docker_images" != failed ] || why="Docker does not list its images"
elif [ -z "$v" ] || [ "$key" != "$v" ] || [ $AT_CONTAINERD_SOCKET -nt $AT_CONTAINERD_IMAGES ]; then
	list=
	if ! is_up $UNIT_CONTAINERD; then
		[ -z "$v" ] || why="$UNIT_CONTAINERD is not running"
	elif ! list=$({ @IMAGES@; } 2>/dev/null); then
		list= why="$UNIT_CONTAINERD does not list its images"
		[ -e $AT_BIN/crictl ] || why="crictl, which lists them, is not installed yet"
	elif [ -n "$v" ]; then
		(umask 077 && mkdir -p $AT_RUN && printf '%s\n' "$v" "$list" >$AT_RUN/images.$$ && mv -f $AT_RUN/images.$$ $AT_RUN/images) 2>/dev/null
	fi
fi
echo "$list"
frame "imageless"; echo "$why"
# List the listening sockets, the connections to the kubelet's server, an API server or the endpoint, and those on the ports of former
# endpoints. One call of ss covers them all, because finding the owners of sockets is slow.
F="dport = :0"
[ -z "$server_ports" ] || ! is_up $UNIT_KUBELET || F="$F$server_ports or dport = :$PORT_API_SERVER or dport = :${ENDPOINT##*:}"
for p in $FORMER; do F="$F or dport = :$p or sport = :$p"; done
P=$(ss -Htnp state listening state established "( $F )" 2>/dev/null)
frame "sockets"; printf '%s\n' "$P"
# Identify the listeners by their cgroups, because a unit may have started since systemd was queried.
set -- /proc/1/cgroup
while read -r l; do
	case $l in LISTEN*pid=*) l=${l##*pid=} l=${l%%,*}; case $l in *[!0-9]*) ;; *) set -- "$@" "/proc/$l/cgroup" ;; esac ;; esac
done <<END
$P
END
frame "owners"; grep -sHE '^(0::|[0-9]+:name=systemd:)' "$@"
# Print only the first character of an HTTP proxy's URL, which may contain a password.
frame "proxy-variables"
for n in kubelet kube-proxy; do
	case $P in *"(\"$n\",pid="*)
		p=${P#*"(\"$n\",pid="} p=/proc/${p%%,*}/environ
		! grep -qsizE '^https_proxy=.' $p || grep -zoHiE --label=$n '^https_proxy=.|^no_proxy=.+' <$p | tr '\0' '\n' ;;
	esac
done
# A kube-proxy pod keeps the copy of /etc/hosts that it started with. If it has no connection, that copy shows where it tries to connect.
case $P in *'("kube-proxy",pid='*)
	p=${P#*'("kube-proxy",pid='} p=/proc/${p%%,*}/root
	frame "proxy-resolves"; ! grep -qs "^[^#]*https://$ENDPOINT" $p/var/lib/kube-proxy/kubeconfig.conf ||
		awk -v name="${ENDPOINT%:*}" '{ sub(/#.*/, ""); for (i = 2; i <= NF; i++) if ($i == name) { print $1; exit } }' $p/etc/hosts 2>/dev/null
esac
frame "keep"; set --
for f in $AT_KEEP_CONFIG $AT_KEEP_SERVICE $AT_KEEP_TIMER $AT_KEEP_EXPORTED $AT_KEEP_CREDENTIALS $AT_KEEP_CA \
	$AT_BACKUP_CREDENTIALS $AT_BACKUP_CA $AT_BACKUP_CLUSTER_FILE; do [ ! -f $f ] || set -- "$@" $f; done
[ $# = 0 ] || sha256sum "$@"
frame "keeps"; [ ! -x $AT_KEEP_PROGRAM ] || systemctl show -p ActiveState,UnitFileState "${AT_KEEP_TIMER##*/}" 2>/dev/null | cut -d= -f2-
frame "kept"; show $AT_KEEP_REPORT
frame "keep-since"; [ -s $AT_KEEP_REPORT ] || [ ! -f $AT_KEEP_TIMER ] || stat -c %Y $AT_KEEP_TIMER
if [ -f $AT_HISTORY_UNIT ]; then
	frame "recorder"; sha256sum $AT_HISTORY_UNIT
	frame "recorder-state"; systemctl show -p ActiveState,UnitFileState "${AT_HISTORY_UNIT##*/}" 2>/dev/null | cut -d= -f2-
	frame "recorder-report"; show $AT_HISTORY_REPORT
fi
# The runtime uses the first CNI configuration. Print only its types, because it may contain credentials.
frame "cni"; [ -f $AT_CONFLIST ] || for f in "$AT_CNI_CONF"/*; do
	case $f in *.conf | *.conflist | *.json) grep -so -D skip '"type" *: *"[^"]*"' "$f"; break ;; esac
done
frame "conflist"; show $AT_CONFLIST
frame "routes"; [ ! -f $AT_ROUTES ] || cat $AT_ROUTES
# The files that hold a private key to its end.
set -- $AT_KUBELET_CLIENT $AT_CA_KEY $AT_ETCD_CA_KEY; for f in $PEMS; do set -- "$@" "${f#*:}"; done
whole_keys=$(grep -ls -D skip -e '-----END .*PRIVATE KEY-----' "$@")
has_key() { case $NL$whole_keys$NL in *"$NL$1$NL"*) ;; *) return 1 ;; esac; }
frame "kubelet-key-lost"; has_key $AT_KUBELET_CLIENT || ! grep -qs -D skip "^[^#]*[^#[:alnum:]_]$AT_KUBELET_CLIENT" $AT_KUBELET_CONF ||
	echo yes
# One awk process prints all excerpts of files. Each argument is FRAME,FROM,TO,FILE... and selects the lines from a match of FROM to a
# match of TO, or to the end if TO is empty. The kubelet's client key shares a file with its certificate, and is not printed.
# FRAME,YAML,KEYS,FILE prints a file with only the values of those keys (see service.Redact).
set -- "named,--(hostname.override|name=),^,$AT_UNITS/$UNIT_KUBELET.service,$AT_UNITS/$UNIT_ETCD.service,$AT_KUBELET_FLAGS" \
	"kubelet,BEGIN CERTIFICATE,END CERTIFICATE,$AT_KUBELET_CLIENT" "hosts,^# BEGIN quorate,^# END quorate,/etc/hosts" \
	"fence, saddr ,^,$AT_FENCE" "backends,^[ \t]*server[ \t],^,$AT_FRONT_DOOR_CONFIG" "behind,^ *server ,^,$AT_HAPROXY_CONFIG" \
	"virtual, dev ,^,$AT_KEEPALIVED_CONFIG" "ways,^ *clusterID:,^,$AT_BALANCER_CONFIG"
# A certificate without its key counts as missing. If a kubeconfig holds both, its certificate and server are printed. Files that are also
# shared keys (the API server's key may sign service account tokens) are printed below, because frame names must be unique.
for f in $PEMS; do
	case " $KEYS " in *" ${f%%:*} "*) continue ;; esac
	if [ "${f%%:*}" = "${f#*:}" ]; then
		f=${f%%:*}
		[ ! -f "$f" ] || set -- "$@" "conf $f,YAML,client-certificate-data|server,$f"
		continue
	fi
	has_key "${f#*:}" && [ -f "${f%%:*}" ] && set -- "$@" "file ${f%%:*},BEGIN CERTIFICATE,END CERTIFICATE,${f%%:*}"
done
# Without the key of etcd's CA, quorate can query etcd only with a client certificate that exists.
if [ -s $AT_SA_KEY ] && ! has_key "$AT_ETCD_CA_KEY"; then
	case " $KEYS " in *" $AT_ETCD_CLIENT_KEY "*) ;; *) KEYS="$KEYS $AT_ETCD_CLIENT_KEY" ;; esac
fi
for f in $AT_CONF/super-admin.conf /root/.kube/config; do [ ! -f $f ] || set -- "$@" "personal $f,YAML,client-certificate-data,$f"; done
# Expiry dates that are easily missed: copies of the CA in kubeconfigs, and the kubelet's other certificates.
set -- "$@" "embedded,YAML,client-certificate-data,$AT_KUBELET_CONF" \
	"serving,BEGIN CERTIFICATE,END CERTIFICATE,${AT_KUBELET_CLIENT%/*}/kubelet-server-current.pem"
# A pod keeps the file that it has mounted, even after another has replaced it on the host.
[ -z "$kube_vip" ] || set -- "$@" "announcer,YAML,client-certificate-data,/proc/$kube_vip/root$AT_CONF/admin.conf" \
	"announcer-ca,YAML,certificate-authority-data,/proc/$kube_vip/root$AT_CONF/admin.conf"
k=
for f in $AT_KUBELET_CONF $AT_KUBE_PROXY_CONF $AT_CONTROLLER_MANAGER_CONF $AT_SCHEDULER_CONF $AT_CONF/admin.conf $AT_CONF/super-admin.conf $PEMS; do
	[ "${f%%:*}" = "${f#*:}" ] && f=${f%%:*} && [ -f "$f" ] || continue
	case "$k " in *" $f "*) ;; *) k="$k $f"; set -- "$@" "trusts $f,YAML,certificate-authority-data,$f" ;; esac
done
# Without the CA key, quorate can query the API only with a client certificate that exists.
if [ -s $AT_SA_KEY ] && ! has_key "$AT_CA_KEY"; then
	for n in admin.conf super-admin.conf; do set -- "$@" "admin $n,YAML,client-(certificate|key)-data,$AT_CONF/$n"; done
	set -- "$@" "admin api-client,,,$AT_API_CLIENT_CERT,$AT_API_CLIENT_KEY"
	[ -z "${ROOT_KUBECONFIG:-}" ] || set -- "$@" "admin root,YAML,client-(certificate|key)-data,$ROOT_KUBECONFIG"
fi
# Manifests that kubeadm wrote are compared by content.
for n in $MADE; do [ ! -f "$AT_MANIFESTS/$n.yaml" ] || set -- "$@" "manifest $n,,,$AT_MANIFESTS/$n.yaml"; done
for f in $KEYS; do [ ! -f "$f" ] || set -- "$@" "file $f,,,$f"; done
# The frame delimiter is secret, so it must not appear in the arguments.
quorate_mark=$quorate_mark awk "$redact_awk"' BEGIN { for (i = 1; i < ARGC; i++) {
	n = split(ARGV[i], a, ",")
	printf "\n%s %s\n", ENVIRON["quorate_mark"], a[1]
	if (a[2] == "YAML") redact(a[4], a[3])
	else for (k = 4; k <= n; k++) {
		on = 0
		while ((getline l < a[k]) > 0) {
			if (l ~ a[2]) on = 1
			if (on) print l
			if (a[3] != "" && l ~ a[3]) on = 0
		}
		close(a[k])
	}
} }' "$@"
frame "now"; date +%s.%N
frame_end
