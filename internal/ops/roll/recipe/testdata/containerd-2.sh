# shellcheck shell=sh
new=var/lib/quorate/recipes/containerd-2/new config=etc/containerd/config.toml
program $new/containerd '[ "$1" != --version ] || { echo containerd/v2 v2.2.3; exit; }
sed "s/sandbox_image/sandbox/; /${LOSES:-nothing}/d" "$2"; echo "root = \"$ROOT/data\""; echo "sandbox = \"pause:3.10\""'
program $new/containerd-shim-runc-v2
cp usr/bin/ctr $new
write $config 'runtime_type = "io.containerd.runc.v1"'
checks 1; has out runc.v1
write $config '[plugins.cri]'
checks 1; has out 'version 1'
write $config 'version = 2' 'systemdCgroup = true' 'binaryName = "crun"'
exits 1 LOSES=systemdCgroup; has out SystemdCgroup
exits 1 LOSES=binaryName; has out BinaryName
write $config 'version = 2' '[plugins."io.containerd.grpc.v1.cri".registry.configs."a".auth]' 'password = "hunter2"'
checks 1 KUBELET=1.22.4; has out 'upgrade Kubernetes first'
checks 0
remember
exits 1 LOSES=password; has out password; lacks out hunter2; unchanged
exits 137 CUT=sync
[ "$(stat -c %a $config.draft)" = 600 ] || fail "other users can read the password"
exits 1 CRI=error; has out 'was restored'; has log 'sleep 8'; unchanged
exits 1 QUORATE_CHECK=result
exits 137 CUT='restart containerd'
checks 0
exits 0
has $config 'sandbox_image = "pause:3.6"'
has $config hunter2
exits 0 QUORATE_CHECK=result
checks 100
goes_back

# With dpkg, `quorate leave` lists the diversions, and going back keeps an update of the package.
program bin/dpkg-query
program bin/dpkg-divert '[ "$1" != --listpackage ] || echo LOCAL'
exits 0
env PATH="${ROOT:?}/bin" AT_STATE=var/lib/quorate AT_UNITS=units AT_STOPPED=units AT_PROGRAMS=opt AT_STORE=opt \
	sh "$(dirname "${cases:?}")/../../../leave/survey.sh" >survey
has survey "keep the dpkg diversion of $ROOT/usr/bin/containerd,"
program usr/bin/containerd.distrib 'echo containerd 2.1.0 patched'
env PATH="$ROOT/bin" sh var/lib/quorate/recipes/containerd-2/go-back
lacks usr/bin/containerd patched
exits 0
program usr/bin/containerd.distrib 'echo containerd 1.7.29 patched'
env PATH="$ROOT/bin" sh var/lib/quorate/recipes/containerd-2/go-back
has usr/bin/containerd patched
