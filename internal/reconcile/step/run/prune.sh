# Deletes the Kubernetes binaries of minor versions before the running kubelet's, and the image archives that arrived before it.
# $1: the kubelet's version; $2: its minor number.
for link in "$AT_VERSIONS"/kube*@v1.*; do
	minor=${link##*@v1.}
	[ -L "$link" ] && [ "${minor%%.*}" -lt "$2" ] || continue
	file=$(readlink "$link")
	case $file in "$AT_STORE"/*) rm -f "$file" ;; esac
	rm -f "$link"
done
if [ -L "$AT_VERSIONS/kubelet@$1" ] && [ -d "$AT_STORE" ]; then
	find "$AT_STORE/" -type f -name 'images-*.tar' ! -newer "$AT_VERSIONS/kubelet@$1" -delete
fi
