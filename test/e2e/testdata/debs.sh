# shellcheck shell=sh
# Runs on a host. Packs the Kubernetes binaries in the directory $1 with the layout of pkgs.k8s.io, into the repository of their minor
# version below /srv. $2 is a suffix of their names.
set -eu
version=$("$1/kubeadm${2:-}" version -o short)
repository=/srv/core:/stable:/${version%.*}/deb units=/usr/lib/systemd/system
mkdir -p "$repository"
cd "$repository"
for name in kubelet kubeadm kubectl; do
	install -D "$1/$name${2:-}" $name/usr/bin/$name
	install -d $name/DEBIAN
	case $name in
	kubelet)
		cp --parents $units/kubelet.service $name
		install -D -m 644 /dev/null $name/etc/kubernetes/manifests/.kubelet-keep
		install -D -m 644 /dev/null $name/var/lib/kubelet/.kubelet-keep
		install -d $name/etc/default
		echo KUBELET_EXTRA_ARGS= >$name/etc/default/kubelet
		echo /etc/default/kubelet >$name/DEBIAN/conffiles
		;;
	kubeadm) cp --parents $units/kubelet.service.d/10-kubeadm.conf $name ;;
	esac
	printf 'Package: %s\nVersion: %s-1.1\nArchitecture: %s\nMaintainer: test\nDescription: test\n' $name "${version#v}" \
		"$(dpkg --print-architecture)" | tee -a Packages >$name/DEBIAN/control
	dpkg-deb -Znone --build $name $name.deb
	printf 'Filename: ./%s.deb\nSize: %s\nSHA256: %s\n\n' $name "$(wc -c <$name.deb)" "$(sha256sum $name.deb | cut -c 1-64)" >>Packages
	rm -r $name
done
