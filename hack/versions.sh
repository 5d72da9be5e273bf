#!/usr/bin/env bash
# Updates the data of internal/config/release from the projects' Go modules: the newest patch of each minor, the types of flags
# and of configuration fields, the feature gates, kinds and flags that each minor has removed, and the components of a new minor.
# Afterwards, run quorate artifacts build --source modules on a file from quorate init: a proxy may lack the dependencies of a version.
set -euo pipefail
export LC_ALL=C
containerd=2.3 # the long-term release that new clusters get; the earlier ones count as unmaintained
cd internal/config/release

# patches NAME MODULE OLDEST PREFIX: the newest of each minor.
patches() {
	(cd / && go list -m -versions "$2") | tr ' ' '\n' | grep -E '^v[0-9.]+$' | sort -V |
		awk -F . -v name="$1" -v oldest="$3" -v v="$4" '$2 >= oldest { last[$1, $2] = substr($0, 2) }
		END { for (m in last) print name, v last[m] }' | sort -V
}
all=$(patches kubernetes k8s.io/kubernetes 30 v | grep ' v1\.' && patches etcd go.etcd.io/etcd/server/v3 5 '' &&
	patches containerd github.com/containerd/containerd/v2 "${containerd#*.}" '' &&
	patches runc github.com/opencontainers/runc 4 '' | tail -n 3) # runc maintains three minors
newest() { grep -F "$1 $2." <<<"$all" | cut -d ' ' -f 2; }

module() { (cd / && go mod download -json "$1") | jq -er .Dir; }

# New clusters get the minor of runc that their containerd is tested with, or else the newest.
containerd=$(newest containerd $containerd)
runc=$(tr -d v <"$(module "github.com/containerd/containerd/v2@v$containerd")/script/setup/runc-version")
runc=$(newest runc "${runc%.*}" || newest runc 1 | tail -n 1)

# A module proxy may list only some patches of Kubernetes. Each release also tags k8s.io/api; a later patch there gets a third column.
tagged=$(patches kubernetes k8s.io/api 30 v | sed 's/ v0/ v1/')
ended=$(grep -E '^(kubernetes v1\.[12][0-9]|etcd 3\.[34])\.' newest.txt) # hack/oldversions.sh covers these
{
	printf '# Written by make versions.\n%s\n' "$ended"
	while read -r line; do
		last=$(printf '%s\n' "$line" "$tagged" | grep -F "${line%.*}." | sort -V | tail -n 1)
		[ "$last" = "$line" ] || line+=" ${last#* }"
		echo "$line"
	done <<<"$all" | sed -E "s/^(containerd $containerd|runc $runc)$/& recommended/"
} >newest.txt

lists=() apis=()
for v in $(newest kubernetes v1); do
	dir=$(module "k8s.io/kubernetes@$v")
	minor=${v#v} minor=${minor%.*}
	apis+=("$(module "k8s.io/api@v0.${minor#1.}.0")")
	files=("$dir"/test/*/*/*versioned_feature_list.yaml)
	[ -e "${files[0]}" ] || files=("$dir/pkg/features/kube_features.go") # before 1.32
	lists+=("minor=$minor" "${files[@]}")
	! grep -q "^$minor " sets.txt || continue
	# etcd's minor, CoreDNS and pause are kubeadm's; the CNI plugins, crictl and metrics-server stay as in the minor before.
	kubeadm() { sed -nE "s/^\s*$1 = \"v?([0-9.]+).*/\1/p" "$dir/cmd/kubeadm/app/constants/constants.go"; }
	read -r _ _ _ _ cni _ crictl _ metrics < <(tail -n 1 sets.txt)
	etcd=$(kubeadm DefaultEtcdVersion)
	echo "$minor $(newest etcd "${etcd%.*}") $containerd $runc $cni $(kubeadm CoreDNSVersion) $crictl" \
		"$(kubeadm PauseVersion) $metrics" >>sets.txt
done

# A gate's last entry counts. The gate is removed after the last minor that lists it.
awk 'function is(locked) { minors[minor]; last[gate] = minor; state[minor, gate] = locked ? value : "" }
$2 == "{Default:" { gate = $1; gsub(/.*\.|:/, "", gate); value = $3; sub(/,/, "", value); is(/LockToDefault: true/) }
FILENAME ~ /\.go$/ { next }
$2 == "name:" { gate = $3 }
$2 == "default:" { value = $3 }
$1 == "lockToDefault:" { is($2 == "true") }
END {
	print "# Written by make versions."
	for (m in minors) for (g in last)
		if (m + 0 > last[g] + 0) print m, g, "gone"
		else if (state[m, g] != "") print m, g, state[m, g]
}' "${lists[@]}" | sort >gates.txt

# A kind's lifecycle tag says when it is removed; the newest source that has it counts.
# shellcheck disable=SC2046 # two arguments for each API group
awk '$2 == "GroupName" { group = $4; gsub(/"/, "", group); version = FILENAME; sub(/\/register.go$/, "", version); sub(/.*\//, "", version) }
/APILifecycleRemoved\(\) / { kind = $3; gsub(/[*)]/, "", kind); getline; sub(/,/, ".", $2); if (kind !~ /List$/) gone[group "/" version " " kind] = $2 $3 }
END {
	print "# Written by make versions: a beta version, its kind, the first minor that does not serve it."
	for (k in gone) if (gone[k] + 0 > 1.30) print k, gone[k]
}' $(for api in "${apis[@]}"; do
	for marks in "$api"/*/*beta*/zz_generated.prerelease-lifecycle.go; do echo "${marks%/*}/register.go $marks"; done
done) | sort >kinds.txt

# sources prints the files that define the flags of a component at a version.
sources() {
	local own staged=v0.${2#v1.}
	of() { echo "$(module "k8s.io/$1@$staged")/$2"; }
	[ "$1" = etcd ] || own=$(module "k8s.io/kubernetes@$2")
	case $1 in
	etcd) echo "$(module "go.etcd.io/etcd/server/v3@v$2")"/{embed,etcdmain}/config.go ;;
	kube-apiserver) echo "$own"/pkg/{kubeapiserver,controlplane/apiserver}/options "$own"/plugin/pkg/admission ;;&
	kube-controller-manager) of controller-manager options # and of the cloud's options those that it names
		grep -ohP 'cpoptions\.\K\w+Options' "$own/cmd/$1/app/options/options.go" | sed 's/.*/^type & /' |
			grep -rlf - "$(of cloud-provider options)" ;;&
	kube-apiserver | kube-controller-manager | kube-scheduler) of apiserver pkg/server/options/serving.go ;;&
	kube-apiserver) of apiserver pkg/server/options ;;&
	*) echo "$own/cmd/$1" ;;
	esac
}

# A flag counts as removed in the first minor whose sources and --help no longer name it (hack/flags.sh).
shown() { grep -soP "^$program \K.*" "../spec/flags-$1.txt" || true; }
echo '# Written by make versions: a program, a flag, the first minor that does not start with it.' >flags.txt
for program in etcd kube-apiserver kube-controller-manager kube-proxy kube-scheduler kubelet; do
	[ $program = etcd ] && versions=$(newest etcd 3) || versions=$(newest kubernetes v1)
	had=
	for v in $versions; do
		minor=${v#v} minor=${minor%.*}
		text=$(sources $program "$v" | xargs grep -rh --include='*.go' --exclude='*_test.go' --exclude='*_windows.go' -v '^\s*//' | tr _ -)
		left=$(grep -oP '"\K[a-z0-9-]+(?="[,)])|Flag(Name)? += "\K[a-z0-9-]+' <<<"$text"; shown "$minor")
		grep -vxFe "$left" <<<"$had" | sed -n "s/..*/$program & $minor/p" || true
		had=$({
			grep -xFe "$left" <<<"$had"
			[ -z "$(shown "1.$((${minor#*.} + 1))")" ] || shown "$minor" # those of libraries, too
			grep -oP '(\.\w*VarP?\(.*?, |\.Mark(Deprecated|Hidden)\(|register\w*\(global, local, |globalflag\.Register\(\w+, )"\K[a-z0-9-]+(?=")' <<<"$text"
		} | sort -u)
	done
done | sort >>flags.txt

# declared prints "FLAG TYPE" for each flag that some Go files or directories declare. Names with two types get "other".
declared() {
	xargs grep -rh --include='*.go' --exclude='*_test.go' --exclude='*_windows.go' -v '^\s*//' | perl -0ne '
		%constants = /\b(\w+)\s+= "([\w-]+)"/g;
		s/^(.*Var\(.*)fmt\.Sprintf\("audit-%s(-[\w-]+)", \w+\)/$1"audit-log$2",)\n$1"audit-webhook$2"/mg;
		while (/\.(\w*)VarP?\(\s*((?:[^"(),]|\((?:[^()]|\([^()]*\))*\))+),\s*(?:"([\w-]+)"|(\w+)),/g) {
			($type, $value, $flag) = ($1, $2, $3 || $constants{$4} || next);
			$type ||= $value =~ /New(MapStringBool|MapStringString|Uint32)(Value)?\(|\b(IP|IPPort)Var\{/ ? $1 || $3 : "other";
			$flag =~ tr/_/-/;
			$types{$flag} = $types{$flag} && $types{$flag} ne lc $type ? "other" : lc $type;
		}
		$types{$2} ||= lc $1 while /\bflag\.(Bool|Duration|Int64|Int|String)\("([a-z-]+)"/g;
		print "$_ $types{$_}\n" for sort keys %types'
}

# A line is written when a flag first appears, and when its type changes. A library's flags count if --help lists them.
echo '# Written by make versions: a program, a flag, and its type from a minor on.' >flagtypes.txt
for program in etcd kube-apiserver kube-controller-manager kube-proxy kube-scheduler kubelet; do
	[ $program = etcd ] && versions=$(newest etcd 3) || versions=$(newest kubernetes v1)
	listed=$(grep -hoP "^$program \K.*" ../spec/flags-*.txt | sed 's/.*/^& /' | sort -u)
	for v in $versions; do
		minor=${v#v} minor=${minor%.*}
		{
			sources $program "$v" | declared
			[ $program = etcd ] || for library in component-base apiserver controller-manager; do
				find "$(module "k8s.io/$library@v0.${v#v1.}")" -name '*.go' -path '*options*'
			done | declared | grep -e "$listed"
		} | awk -v at="$program" -v minor="$minor" '!seen[$1]++ { print at, $1, $2, minor }'
	done | awk 'type[$2] != $3 { print } { type[$2] = $3 }'
done | sort -s -k 1,2 >>flagtypes.txt

# staged prints the directories of Kubernetes' libraries at the version $v.
staged() { for library; do module "k8s.io/$library@v0.${v#v1.}"; done; }

# The feature gates that any of these minors has, and the fields in which the kubelet replaces 0.
echo '# Written by make versions.' >names.txt
for v in $(newest kubernetes v1); do
	own=$(module "k8s.io/kubernetes@$v")
	grep -sohP '^- name: \K\w+' "$own"/test/*/*/*versioned_feature_list.yaml | sed 's/^/gate /' || true
	{ echo "$own/pkg/features"; staged apiserver client-go component-base controller-manager; } |
		xargs grep -rohP --include='*.go' --exclude='*_test.go' '^\s*(const )?\w+ (featuregate\.)?Feature += "\K\w+' | sed 's/^/gate /'
	grep -oP '^\tif obj\.\K\w+(?= == (0|zeroDuration) \{)' "$own/pkg/kubelet/apis/config/v1beta1/defaults.go" | sed 's/^/defaulted /'
done | sort -u >>names.txt

# Admission plugins, API versions, controllers with their aliases, and etcd's feature gates, each with the first and last minor that has it.
{
	for v in $(newest kubernetes v1); do
		own=$(module "k8s.io/kubernetes@$v") minor=${v#v}
		{ echo "$own/plugin/pkg/admission"; staged apiserver; } |
			xargs grep -rohP --include='*.go' --exclude='*_test.go' '\bPluginName += "\K[A-Z]\w+' | sed "s/.*/admission & ${minor%.*}/"
		grep -oP '^const GroupName = "\K[^"]+' "$(staged api)"/*/v*/register.go | sed -E "s|.*/(v\w+)/register.go:(.*)|api \2/\1 ${minor%.*}|"
		own+=/cmd/kube-controller-manager
		code=$(grep -rh --include='*.go' --exclude='*_test.go' '' "$own/app")
		{
			grep -oP '\baliases: +\[\]string\{\K[^}]+' <<<"$code" | grep -oP '[\w-]+'
			grep -rohP '^\s*\w+ += "\K[\w-]+' "$own/names"
			for constant in $(grep -oP '\bname: +cpnames\.\K\w+' <<<"$code"); do
				grep -rohP "\b$constant += \"\K[\w-]+" "$(module "k8s.io/cloud-provider@v0.${v#v1.}")/names"
			done
		} | sed "s/.*/controller & ${minor%.*}/"
	done
	for v in $(newest etcd 3 | grep -v '^3\.5\.'); do
		grep -rohP --include='*.go' '^\s*\w+ featuregate\.Feature = "\K\w+' "$(module "go.etcd.io/etcd/server/v3@v$v")/features" |
			sed "s/.*/etcd-gate & ${v%.*}/"
	done
} | awk '{ name = $1 " " $2; last[name] = $3 } !(name in first) { first[name] = $3 }
END { for (name in first) print name, first[name], last[name] }' | sort >>names.txt

# The fields of the components' configuration files. A line is written when a field first appears, and when its type or limits change.
echo '# Written by make versions: a program, a minor, and from then on a field, its type, and the values it refuses (< <= >) or takes (=).' >fields.txt
for v in $(newest kubernetes v1); do
	own=$(module "k8s.io/kubernetes@$v")
	minor=${v#v} minor=${minor%.*}
	while read -r program api root package function; do
		go run ../../../hack/fields "$(module "k8s.io/$program@v0.${minor#1.}.0")/config/$api/types.go" "$root" \
			"$own/pkg/$package/apis/config/validation/validation.go" "$function" | sed "s/^/$program $minor /"
	done <<-END
		kubelet v1beta1 KubeletConfiguration kubelet ValidateKubeletConfiguration
		kube-proxy v1alpha1 KubeProxyConfiguration proxy Validate
	END
	go run ../../../hack/fields "$(module "k8s.io/kube-scheduler@v0.${minor#1.}.0")/config/v1/types.go" KubeSchedulerConfiguration |
		sed "s/^/kube-scheduler $minor /"
done | awk '{ line = $0; $2 = "" } last[$1, $3] != $0 { print line } { last[$1, $3] = $0 }' | sort -s -k 1,1 -k 3,3 >>fields.txt
