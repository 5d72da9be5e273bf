#!/usr/bin/env bash
# Writes internal/config/release/old.txt: what Kubernetes 1.21 to 1.30 and etcd 3.4 and 3.5 removed, locked or added. That never
# changes, so make versions does not run this script. Usage: hack/oldversions.sh BINARIES
# BINARIES has a directory with the components of 1.17, of 1.21 to 1.30 and of 3.3 to 3.5, such as 1.24/kubelet and 3.4/etcd.
set -euo pipefail
export LC_ALL=C
binaries=$(realpath "${1:?usage: oldversions.sh BINARIES}")
cd internal/config/release
minors=$(seq -f 1.%g 20 30)

# module NAME MINOR prints the directory of one of Kubernetes' modules.
module() {
	local v
	v=$(grep -oP "^kubernetes \Kv$2\..*" newest.txt)
	[ "$1" = kubernetes ] || v=v0.${v#v1.}
	case $1@$2 in # last patches that could not be downloaded
	controller-manager@1.25) v=v0.24.17 ;;
	controller-manager@1.26) v=v0.26.8 ;;
	esac
	(cd / && go mod download -json "k8s.io/$1@$v") | jq -er .Dir
}
declare -A dir
for minor in $minors; do
	for name in kubernetes apiserver component-base controller-manager; do dir[$name@$minor]=$(module $name "$minor"); done
done

# code prints the Go files in those of the directories that exist, without comments.
code() { grep -srh --include='*.go' --exclude='*_test.go' --exclude='*_windows.go' -v '^\s*//' "$@" || true; }

# shown PROGRAM MINOR prints the flags in --help.
shown() { { "$binaries/$2/$1" --help 2>&1 || true; } | grep -oP '^\s{1,6}(-[a-zA-Z], )?--\K[a-z][\w-]*' | tr _ -; }

# hidden PROGRAM MINOR prints flags that the program may have without showing them.
hidden() {
	local own=${dir[kubernetes@$2]:-} more=()
	[ "$2" != 1.17 ] || return 0
	case $1 in
	etcd) printf '%s\n' ca-file peer-ca-file debug log-output log-package-levels experimental-backend-bbolt-freelist-type && return ;;
	kube-apiserver) more=("$own/pkg/kubeapiserver/options" "${dir[apiserver@$2]}/pkg/server/options") ;;
	kube-controller-manager) more=("${dir[controller-manager@$2]}/options") ;;
	kubelet) more=("$own/pkg/kubelet/config/flags.go") ;;
	esac
	code "$own/cmd/$1" "${more[@]}" | tr _ - | grep -oP \
		'(\.\w*VarP?\(.*?, |\.Mark(Deprecated|Hidden)\(|register\w*\(global, local, |globalflag\.Register\(\w+, )"\K[a-z0-9-]+(?=")'
}

# accepts PROGRAM MINOR FLAG asks the binary, which does not start either way.
accepts() { [[ ! $("$binaries/$2/$1" "--$3=x" --help 2>&1) =~ unknown\ flag:|flag\ provided\ but\ not\ defined ]]; }

# flags PROGRAM MINOR... prints the minor after the last one that accepts each flag. The search starts at the last that mentions it.
# It also prints the flags that Kubernetes added after 1.21.
flags() {
	local program=$1 all=("${@:2}") listed=() flag i
	local -A last
	for i in "${!all[@]}"; do
		listed[i]=" $(shown "$program" "${all[i]}" | tr '\n' ' ')"
		for flag in ${listed[i]} $(hidden "$program" "${all[i]}"); do last[$flag]=$i; done
	done
	has() { [[ ${listed[$1]} == *" $flag "* ]] || accepts "$program" "${all[$1]}" "$flag"; }
	for flag in "${!last[@]}"; do
		for ((i = ${last[$flag]} + 1; i < ${#all[@]}; i++)); do has $i || break; done
		while ((i > 0)) && ! has $((i - 1)); do i=$((i - 1)); done
		((i == 0 || i == ${#all[@]})) || echo "$program $flag ${all[i]}"
	done
	[ "$program" != etcd ] || return 0
	for flag in ${listed[-1]}; do
		[ "$flag" != aggregator-reject-forwarding-redirect ] || continue # late patches of older minors have it too
		for ((i = 1; ; i++)); do [[ ${listed[i]} != *" $flag "* ]] || break; done
		while ((i > 1)) && has $((i - 1)); do i=$((i - 1)); done
		((i == 1)) || echo "added $program/$flag ${all[i]}"
	done
}

# names MINOR prints its admission plugins, API versions and feature gates, and the values that gates are locked to.
names() {
	local own=${dir[kubernetes@$1]} server=${dir[apiserver@$1]} api group
	code "$own/plugin/pkg/admission" "$server/pkg/admission/plugin" | grep -oP '\bPluginName += "\K[A-Z]\w+' | sed 's/^/admission /'
	for api in "$own"/pkg/apis/*/v[0-9]*; do
		group=$(grep -soP '^const GroupName = "\K[^"]+' "$api/../register.go") && echo "api $group/${api##*/}"
	done
	code "$own/pkg/features" "$server/pkg/features" "${dir[component-base@$1]}"/{logs,metrics/features} | perl -0ne '
		%names = /\b(\w+)\s+(?:featuregate\.Feature\s+)?= "(\w+)"/g;
		while (/(\w+):\s+\{Default: (\w+),([^}]*)\}/g) {
			($gate, $value, $rest) = ($names{$1} || $1, $2, $3);
			print "gate $gate\n";
			print "locked $gate=$value\n" if $rest =~ /LockToDefault: true/;
		}'
}

# kinds prints the beta kinds by their lifecycle tags. The modules of 1.26 have all that end by 1.30.
kinds() {
	local file group
	find "$(module api 1.26)" "$(module apiextensions-apiserver 1.26)/pkg" "$(module kube-aggregator 1.26)/pkg" \
		-path '*beta*/zz_generated.prerelease-lifecycle.go' | while read -r file; do
		group=$(grep -oP '^const GroupName = "\K[^"]+' "${file%/*}/register.go")
		awk -v api="$group/$(basename "${file%/*}")" '/APILifecycleRemoved\(\) / { kind = $3; gsub(/[*)]/, "", kind); getline
			if (kind !~ /List$/ && $3 >= 21 && $3 <= 30) print api, kind, "1." $3 }' "$file"
	done
}

rows=$(
	set -e
	flags etcd 3.3 3.4 3.5
	for program in kube-apiserver kube-controller-manager kube-proxy kube-scheduler kubelet; do flags $program 1.17 1.{21..30}; done
	kinds
	for minor in $minors; do names "$minor" | sed "s/$/ ${minor#1.}/"; done | awk '{ name = $1 " " $2 }
		last[name] < $3 - 1 { first[name] = $3 } { last[name] = $3 }
		END { for (name in last) {
			gate = name; sub(/^locked/, "gate", gate); sub(/=.*/, "", gate)
			if (name !~ /^locked/ && last[name] < 30) print name, "1." last[name] + 1
			if (name ~ /^locked/ && first[name] < 30 && last[name] == last[gate]) print name, "1." first[name]
		} }'
)
cat >old.txt <<END
# Written by hack/oldversions.sh: a program and its flag, an API version and its kind, or a kind of name and the name; then the first
# minor without it. For "locked" and "added", the first minor with the lock or the flag. Up to 1.21, it may have happened earlier.
$(sort <<<"$rows")
END
