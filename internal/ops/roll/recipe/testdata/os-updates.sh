# shellcheck shell=sh
write proc/stat 'btime 1'
write packages 'kubelet 1.25.3' 'containerd.io 1.7' 'systemd 1'
checks 1; has out 'none of'

program bin/rpm 'cat packages'
program bin/dnf 'case $* in
*check-update) grep -q "systemd 2" packages || { echo systemd.x86_64 2; exit 100; } ;;
*) sed -i "s/systemd 1/systemd 2/" packages ;;
esac'
checks 0
exits 137 CUT='-y upgrade'
exits 0
has log 'dnf --exclude=kubelet,kubeadm,kubectl,kubernetes*,kube-*,cri-tools,etcd,etcd-* -y upgrade'
has var/lib/quorate/recipes/os-updates/before 'systemd 1'
rm run/reboot-required
checks 100

program bin/dpkg
program bin/dpkg-query 'sed "s/^/ii  /" packages'
program bin/apt-get 'cp "${3#*=}" pins; echo "${SAYS:-Inst vim}"; case $* in *-y*) sed -i "${ALSO:-}" packages ;; esac'
checks 1 SAYS='W: Failed to fetch x'
exits 0
has pins 'Pin: version 1.25.3'
lacks pins containerd
[ ! -e run/reboot-required ] || fail "it asks for a needless reboot"
write boot/vmlinuz-new kernel
exits 0 KUBELET=1.21.2
has pins containerd.io
rm run/reboot-required
exits 1 ALSO=s/1.25.3/1.26.0/; has out 'told to keep'
write proc/1/cmdline kubelet --container-runtime-endpoint=unix:///var/run/cri-dockerd.sock
checks 0; has pins containerd.io
