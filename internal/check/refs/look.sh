# Read-only. Searches configuration files for IP addresses and for the host names in $GONE, and prints "KIND<TAB>LINE<TAB>WORD<TAB>FILE"
# for each match. The only other content that leaves the host is certificates, and the names and servers in kubeconfigs.
# $KUBECONFIGS and $SETTINGS: see inventoryVariables. $ROOT: a prefix for system paths, for tests.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# files PATH...: lists the regular files there that are small enough to be configuration files.
files() { find -L "$@" -maxdepth 3 -type f -size -1024k ! -name '.*.sw?' ! -path '*.wants/*' 2>/dev/null | head -n 1000; }
# of KIND PATH...: prints "KIND FILE" for each of those files.
of() { k=$1; shift; files "$@" | sed "s|^|$k |"; }
homes=$(cut -d: -f6 "$ROOT"/etc/passwd 2>/dev/null | sort -u | grep '^/.' | sed "s|^|$ROOT|;s|\$|/.kube|")
units() { files $AT_UNITS "$ROOT/usr/lib/systemd/system/$UNIT_ETCD.service" "$ROOT/lib/systemd/system/$UNIT_ETCD.service"; }
is_kubeconfig() { grep -qsE "^clusters:|current-context[\"']? *:" "$1"; }
# text: filters the paths on stdin, keeping text files other than kubeconfigs.
text() { while IFS= read -r f; do ! grep -qsI . "$f" || is_kubeconfig "$f" || printf '%s\n' "$f"; done; }
# What units read or run: environment files, and the scripts and configuration files on their command lines.
unit_inputs() {
	units | while IFS= read -r f; do sed -e :a -e '/\\$/{N;s/\\\n/ /;ba' -e '}' "$f"; done | grep -E '^ *(EnvironmentFile|Exec[A-Za-z]*) *=' |
		tr -s " \t=\"';" '\n' | sed -n 's|^[-+!@:]*/|/|p' | grep -vE '^/(proc|sys|dev)/|[-.]key(\.pem)?$|\.log$' | sort -u | head -n 500 |
		while IFS= read -r f; do [ ! -f "$ROOT$f" ] || files "$ROOT$f"; done | text |
		while IFS= read -r f; do if [ "$(head -c 2 "$f")" = '#!' ]; then echo "script $f"; else echo "unit $f"; fi; done
}
# The configuration files that static pods mount from the host, such as those of a node-local proxy.
pod_inputs() {
	files $AT_MANIFESTS | while IFS= read -r f; do grep -oE "(^|[ {,\"])path\"?: *[\"']?/[^\"' ,}]+" "$f"; done | sed 's|^[^/]*||;s|/*$||' |
		grep -vE '^/(proc|sys|dev|run|var/log)(/|$)' | sort -u | while IFS= read -r f; do
			if [ -f "$ROOT$f" ]; then files "$ROOT$f"; else
				find -L "$ROOT$f" -maxdepth 2 -type f -size -1024k 2>/dev/null | grep -E '\.(conf|cfg|ya?ml|json|toml)$' | head -n 100
			fi
		done | text |
		while IFS= read -r f; do if grep -qE '^\s*(upstream|backend|listen)\s' "$f"; then echo "balancer $f"; else echo "settings $f"; fi; done
}
kubeadm_files() {
	find -L $AT_KUBERNETES "$ROOT"/root -maxdepth 1 -type f -size -1024k ! -name '.*' ! -name '*~' 2>/dev/null | head -n 200 |
		while IFS= read -r f; do ! grep -qsIE '(^|[{,] *|")apiVersion"?: *.?kubeadm\.k8s\.io/' "$f" || echo "kubeadm $f"; done
}
words() {
	of balancer $AT_FRONT_DOOR_CONFIG $AT_BALANCER_CONFIG "$ROOT"/etc/nginx "$ROOT"/etc/haproxy "$ROOT"/etc/keepalived
	units | sed 's|^|unit |'
	of unit $AT_ETCD_INITIAL $AT_KUBELET_FLAGS
	of manifest $AT_MANIFESTS
	of hosts "$ROOT"/etc/hosts
	of cron "$ROOT"/etc/crontab "$ROOT"/etc/cron.d "$ROOT"/etc/cron.hourly "$ROOT"/etc/cron.daily "$ROOT"/etc/cron.weekly \
		"$ROOT"/etc/cron.monthly "$ROOT"/var/spool/cron
	of cni $AT_CNI_CONF $AT_ROUTES
	of settings "$ROOT"/etc/default "$ROOT"/etc/sysconfig "$ROOT"/etc/environment "$ROOT"/etc/profile.d $AT_KUBELET_CONFIG
	kubeadm_files
	unit_inputs
	pod_inputs
	[ -z "$SETTINGS" ] || of settings $SETTINGS
}
frame "words"
words | head -n 3000 | gone=$GONE awk '
	BEGIN { n = split(ENVIRON["gone"], g, " "); for (i = 1; i <= n; i++) gone[g[i]] = 1 }
	function report(word, line) {
		if (word ~ /^(127\.|0\.0\.0\.0)/ || (kind, file, line, word) in reported) return
		reported[kind, file, line, word] = 1
		if (++count > 2000) { print "more"; exit }
		printf "%s\t%d\t%s\t%s\n", kind, line, word, file
	}
	{
		kind = $1; file = substr($0, length(kind) + 2); line = 0
		if (file in read) next
		read[file] = 1
		while ((getline l < file) > 0) {
			line++
			if (l ~ /^[ \t]*#/ || (length(l) >= 60 && l !~ /[ \t]/ && l ~ /^[A-Za-z0-9+\/=]+$/)) continue
			while (match(l, /\[[0-9A-Fa-f:.]+\](:[0-9]+)?|[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]+)?/)) {
				w = substr(l, RSTART, RLENGTH); l = substr(l, RSTART + RLENGTH)
				if (w !~ /:/ && l ~ /^\/[0-9]/ && l !~ /^\/(32|128)([^0-9]|$)/) continue # a network
				if (w ~ /^\[/ || w ~ /^[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+(:[0-9]+)?$/) { report(w, line); continue }
				name = tolower(w); sub(/:.*/, "", name); short = name; sub(/\..*/, "", short)
				if (name in gone || short in gone) report(w, line)
			}
		}
		close(file)
	}'
files $AT_KUBERNETES/*.conf $AT_KUBERNETES/*.kubeconfig $AT_KUBELET_CONF $AT_KUBE_PROXY_CONF $AT_SCHEDULER_CONF $AT_CONTROLLER_MANAGER_CONF \
	$KUBECONFIGS $homes | sort -u | head -n 100 |
	while IFS= read -r f; do
		is_kubeconfig "$f" || continue
		frame "kubeconfig $f"
		redacted "$f" 'server|certificate-authority-data'
	done
files $AT_PKI | grep -E '\.(crt|pem)$' | sort -u | head -n 50 | while IFS= read -r f; do
	grep -qs -- '-BEGIN CERTIFICATE-' "$f" || continue
	frame "certificate $f"; sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' "$f" | head -c 16384
done
frame_end
