# shellcheck shell=sh
# host.sh ROOT NAME: runs the cases in NAME.sh on the recipe in stdin. Its paths are moved below ROOT, and it finds only these commands.
set -eu
export ROOT="$1"
name=$2 cases=$(realpath "${0%/*}/$2.sh")
cd "$ROOT"
sed -E "s,([ '\"=<#])/(etc|var|run|opt|proc|sys|boot)/,\\1$ROOT/\\2/,g; s, PATH=[^ ]*,," >recipe
mkdir bin run
for tool in sh awk cat chmod cmp comm cp cut dirname find grep head install mkdir mktemp mv paste readlink rm sed sort tail touch tr xargs; do
	ln -s "$(command -v $tool)" bin
done

write() { mkdir -p "$(dirname "$1")"; to=$1; shift; printf '%s\n' "$@" >"$to"; }
# program PATH CODE: writes a stand-in, which kills the recipe if its command line contains $CUT.
program() {
	write "$1" '#!/bin/sh' 'echo "${0##*/} $*" >>"$ROOT/log"' \
		'case "${0##*/} $*" in *"${CUT:-never}"*) kill -9 "$(cat "$ROOT/pid")"; exit 1 ;; esac' "${2:-}"
	chmod +x "$1"
}
fail() { echo "$*"; cat out; exit 1; }
# exits STATUS [VARIABLE=VALUE...]
exits() {
	want=$1 status=0
	shift
	env PATH="$ROOT/bin" TMPDIR="$ROOT" "$@" sh -c 'echo $$ >pid; exec sh recipe' >out 2>&1 || status=$?
	[ $status = "$want" ] || fail "with $*, it exits with $status instead of $want"
}
state() { find etc var boot usr -name quorate -prune -o -type f -exec cksum {} + 2>/dev/null | sort; }
checks() { was=$(state); exits "$@" QUORATE_CHECK=1; [ "$was" = "$(state)" ] || fail "the check has changed files"; }
has() { grep -qF -e "$2" "$1" || fail "$1 lacks $2: $(cat "$1")"; }
lacks() { ! grep -F -e "$2" "$1" || fail "$1 has $2"; }
remember() { state >original; }
unchanged() { state | diff original - || fail "the files differ from the original ones"; }
goes_back() { env PATH="$ROOT/bin" sh "var/lib/quorate/recipes/$name/go-back"; unchanged; }

program bin/sync
program bin/sleep
program bin/journalctl
program bin/uname 'echo "${KERNEL:-6.1.0-9}"'
program bin/systemd-detect-virt 'exit 1'
program bin/systemctl 'case $1 in
show) for unit; do :; done; cat "$ROOT/units/${unit%.*}" 2>/dev/null ;;
--version) echo systemd 252 ;;
is-*) exit 1 ;;
esac'
write units/kubelet LoadState=loaded MainPID=1 "EnvironmentFiles=$ROOT/var/lib/kubelet/kubeadm-flags.env (ignore_errors=yes)"
write units/containerd MainPID=2 "ExecStart={ path=x ; argv[]=$ROOT/usr/bin/containerd ; ignore_errors=no }"
write var/lib/kubelet/config.yaml 'cgroupDriver: systemd'
write proc/1/cmdline kubelet
write proc/2/cmdline containerd
program proc/1/exe 'echo "Kubernetes v${KUBELET:-1.25.3}"'
program usr/bin/ctr 'case $* in *import*) cat >>"$ROOT/imported" ;; *) echo "io.containerd.grpc.v1  cri  linux/amd64  ${CRI:-ok} " ;; esac'
program usr/bin/containerd '[ "$1" != --version ] || { echo containerd 1.6.20; exit; }
cat "$2"; echo "root = \"$ROOT/data\""; echo "sandbox_image = \"pause:3.6\""'
ln -s "$ROOT/usr/bin/containerd" proc/2/exe
# shellcheck disable=SC1090
. "$cases"
