# shellcheck shell=sh
flags=var/lib/kubelet/kubeadm-flags.env certs=etc/containerd/certs.d socket=unix://${ROOT:?}/run/containerd/containerd.sock
program bin/df 'echo; echo "disk 10000 0 ${FREE:-9000}"'
program bin/docker 'case $* in
*CgroupDriver*) echo systemd ;;
*DefaultRuntime*) echo "${RUNTIME:-runc}" ;;
*CIDRs*) echo "[\"127.0.0.0/8\"]" ;;
*IndexConfigs*) echo plain:5000 ;;
*Mirrors*) echo https://mirror/ ;;
*podsandbox*) echo own/pause:3.2 ;;
ps*) echo abc123 ;;
system*) echo "Images 2 1 1.5GB 0B" ;;
images*) echo app:1; echo "<none>:<none>" ;;
save*) echo "$2" ;;
esac'
write units/docker MainPID=3
write proc/3/environ 'HTTPS_PROXY=http://a%40b@proxy'
write etc/docker/certs.d/mirror/ca.crt certificate
write etc/containerd/config.toml 'disabled_plugins = ["cri"]'
checks 100

mkdir var/lib/dockershim
write $flags 'ARGS="--network-plugin=kubenet"'
checks 1; has out 'needs a CNI plugin'
write $flags 'ARGS="--cni-bin-dir=/plugins --network-plugin=cni --v=2"'
write proc/1/cmdline kubelet --cni-bin-dir=/plugins
checks 1 RUNTIME=nvidia
checks 1 FREE=4000; has out 'lacks 500 MB'
checks 0
remember
write var/lib/cni/networks/pods/10.0.0.2 abc123
for cut in 'restart containerd' 'docker rm' is-enabled; do exits 137 "CUT=$cut"; done
exits 0
has $flags "ARGS=\"--container-runtime=remote --container-runtime-endpoint=$socket --v=2\""
for setting in 'SystemdCgroup = true' '"own/pause:3.2"' '"/plugins"' "$ROOT/data"; do has etc/containerd/config.toml "$setting"; done
has $certs/docker.io/hosts.toml "ca = [\"$ROOT/$certs/mirror/ca.crt\"]"
has $certs/plain:5000/hosts.toml 'skip_verify = true'
has etc/systemd/system/containerd.service.d/docker-proxy.conf 'Environment="HTTPS_PROXY=http://a%%40b@proxy"'
has imported app:1
lacks imported none
exits 0 QUORATE_CHECK=result
checks 100
goes_back
exits 1 QUORATE_CHECK=result

write $flags 'ARGS="--container-runtime-endpoint=unix:///var/run/cri-dockerd.sock"'
remember
exits 0
has $flags "ARGS=\"--container-runtime-endpoint=$socket\""
goes_back
