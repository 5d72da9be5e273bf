# Describes a host without identifying it, and lists what it has of any cluster or container runtime. Read-only.
frame platform
cgroup=v1; [ ! -e /sys/fs/cgroup/cgroup.controllers ] || cgroup=v2
selinux=; [ "$(cat /sys/fs/selinux/enforce 2>/dev/null)" != 1 ] || selinux=", SELinux enforcing"
os=$(sed -n 's/^PRETTY_NAME=//p' /etc/os-release | tr -d "\"'")
echo "$os, $(uname -srm), cgroup $cgroup$selinux, virtualization: $(systemd-detect-virt 2>/dev/null)"
frame cluster; cat $AT_MARKER 2>/dev/null
frame processes; grep -hsxE 'kubelet|kube-apiserver|etcd|containerd-shim|conmon' /proc/[0-9]*/comm | sort -u
frame data
for d in $AT_CONFIG $AT_KUBERNETES $AT_ETCD_DATA $AT_SNAPSHOTS $AT_KUBELET $AT_POD_LOGS $AT_CONTAINERD_ROOT $AT_FOREIGN /var/lib/docker; do
	# An error counts as data.
	[ ! -e "$d" ] || [ -z "$(find -H "$d" -type f -size +0 2>&1 | head -n 1)" ] || echo "$d"
done
frame_end
