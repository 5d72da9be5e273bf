# Imports images into the storage of CRI-O, which can only pull. $1: a tar file with an OCI layout; the rest: the images to import.
# The archive names its images with containerd's annotation, whereas skopeo needs OCI's.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
tar=$1 d=$AT_STATE/images
shift
conf=$(curl -qsSf --noproxy '*' -m 10 --unix-socket $AT_CONTAINERD_SOCKET http://localhost/config)
value() { printf '%s\n' "$conf" | sed -n "s/^ *$1 = \"\(.*\)\"$/\1/p" | head -n 1; }
storage="$(value storage_driver)@$(value root)+$(value runroot)"
rm -rf "$d"
trap 'rm -rf "$d"' EXIT
mkdir -p -m 700 "$d"
tar -xf "$tar" -C "$d"
sed -i 's/io\.containerd\.image\.name/org.opencontainers.image.ref.name/g' "$d/index.json"
for image; do
	skopeo --insecure-policy copy -q "oci:$d:$image" "containers-storage:[$storage]$image"
done
