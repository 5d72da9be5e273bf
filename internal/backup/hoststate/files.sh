# state_files: a part of host_state. Prints the inventory of the units and static pods, and describes the files in and around it.
state_files() {
	in_time || return 0
	kubelet=$(printf '%s\n' "$units" | awk -v RS= "/Id=[a-z-]*$UNIT_KUBELET.service/")
	config=$(tr '\0' ' ' <"/proc/$(echo "$kubelet" | sed -n 's/^MainPID=//p' | head -n 1)/cmdline" | sed -n 's/.* --config[= ]\([^ ]*\).*/\1/p')
	manifests=$(sed -nE 's,.*staticPodPath"?: *"?(/[^ ",]*[^ ",/]).*,\1,p' "${config:-$AT_KUBELET_CONFIG}" | head -n 1)
	manifests=${manifests:-$AT_MANIFESTS}
	frame "state manifests"; echo "$manifests"

	# shellcheck disable=SC2046 # the names of units have no spaces
	used=$(only_these=1 inventory $(printf '%s\n' "$units" | sed -n 's/^Id=//p'))
	printf '%s\n' "$used"
	used=$(printf '%s\n' "$used" | sed -n 's/^ref [^ ]* //p')
	binaries=$(printf '%s\n' "$units" | sed -n 's/^ExecStart={ path=\(\/[^ ]*\) .*/\1/p')
	for b in runc containerd-shim-runc-v2; do
		binaries="$binaries $(command -v $b) $(printf '%s\n' $binaries | sed -n "s,/containerd$,/$b,p" | xargs -r ls)"
	done

	# Directories that hold only the cluster's files are listed, so that a file that has appeared or gone is noticed.
	directories=$({
		printf '%s\n' "$manifests" "$AT_KUBERNETES" "$AT_CNI_CONF" "${AT_CONTAINERD_CONFIG%/*}" $AT_CNI_OTHERS "$AT_PROGRAMS/cni"
		printf '%s\n' $used | sed 's,/[^/]*$,,' | grep -E 'kube|k8s|etcd|containerd|\.service\.d$'
		printf "$AT_UNITS/%s.d\n" $names
	} | sort -u)
	# Nothing else leads to a unit that has been deleted.
	recorded=$(grep -oE '"/[A-Za-z0-9_./@-]+\.service"' @RECORD@/state.json | tr -d '"')
	own=$(printf '%s\n' $used $recorded $binaries /etc/hosts /etc/hostname /etc/resolv.conf /etc/fstab; timeout 3 find -H $directories -maxdepth 1)
	[ $? -le 1 ] || { deadline=0; return 0; }
	paths=$({
		printf '%s\n' "$own"
		printf '%s\n' $mentioned | grep -vE "^($AT_KUBELET/pods|$AT_CONTAINERD_ROOT|$AT_CONTAINERD_STATE|/var/lib/docker|/run/netns)/"
	} | grep -E '^/[A-Za-z0-9_./@+~:-]*$' | awk '!seen[$0]++')
	[ "$(printf '%s\n' "$paths" | wc -l)" -le 1000 ] || { deadline=0; return 0; }

	frame "state links"; timeout -s KILL 3 stat -c '%f %u:%g %s %Y %Z %n' $paths | grep '^a'
	described=$(timeout -s KILL 3 stat -L -c '%f %u:%g %s %Y %Z %n' $paths)
	[ $? -le 1 ] || { deadline=0; return 0; }
	frame "state files"; printf '%s\n' "$described" # first, so that truncated output calls no file missing
	frame "state paths"; printf '%s\n' "$paths"
	frame "state directories"; printf '%s\n' "$directories"
	frame "state digests"; printf '%s\n' "$described" | awk '$1 ~ /^8/ && $3 <= 131072 { print $6 }' | timeout -s KILL 3 xargs -r sha256sum

	# A path that only a log mentions may be anybody's, and is not read.
	printf '%s\n' "$described" | awk '$1 ~ /^8/ && $3 <= 16384 { print $6 }' | grep -Fx "$own" |
		grep -E '\.(ya?ml|json|toml|conf|conflist|cfg|env|service|kubeconfig)$|^/etc/(default|sysconfig)/|^/etc/(hosts|fstab)$|/config$' |
		head -n 80 | quorate_mark=$quorate_mark timeout -s KILL 3 awk '
		# The text of a configuration file. Embedded keys and tokens stay on the host.
		{
			text = ""; has_key = 0
			while ((getline line < $0) > 0) {
				if (line ~ /PRIVATE KEY/) has_key = 1
				sub(/LS0tLS1CRUdJTi[A-Za-z0-9+\/=]*/, "@HIDDEN@", line) # PEM in base64
				if (match(line, /(-data|secret|token)"? *: *[^ ]/)) line = substr(line, 1, RSTART + RLENGTH - 2) "@HIDDEN@"
				else if (line ~ /^[ \t"]*[A-Za-z0-9+\/=]+[",]*$/ && length(line) > 40) sub(/[^ \t].*/, "@HIDDEN@", line)
				text = text line "\n"
			}
			close($0)
			if (!has_key) printf "\n%s state text %s\n%s", ENVIRON["quorate_mark"], $0, text
		}'
}
