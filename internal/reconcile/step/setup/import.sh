# Imports the images in $1, a tar file with an OCI layout, into containerd or Docker. Needs service.Runtime.

# member NAME: prints a JSON document in the archive without white space.
member() { tar -xOf "$archive" "$1" | tr -d '[:space:]'; }

# blobs: prints the quoted paths of the blobs that some JSON refers to, with commas between them.
blobs() { grep -oE '"digest":"sha256:[0-9a-f]+"' | sed 's,.*:,"blobs/sha256/,' | paste -sd, -; }

# docker_manifest: prints the manifest.json that docker load needs instead of the index.
docker_manifest() {
	member index.json | grep -oE '"(digest|io.containerd.image.name)":"[^"]+' | cut -d'"' -f4 | while read -r digest && read -r name; do
		image=$(member "blobs/sha256/${digest#*:}")
		printf '{"RepoTags":["%s"],"Config":%s,"Layers":[%s]}\n' "$name" "$(echo "$image" | grep -o '"config":{[^}]*' | blobs)" \
			"$(echo "$image" | grep -o '"layers":\[.*\]' | blobs)"
	done | paste -sd, - | sed 's/.*/[&]/'
}

archive=$1
if [ -z "$dockershim" ]; then
	$AT_BIN/ctr -n k8s.io images import --local "$archive" >/dev/null
else
	dir=$(mktemp -d)
	trap 'rm -rf "$dir"' EXIT
	docker_manifest >"$dir/manifest.json"
	# Without the two empty blocks at its end, a tar file continues with the next one.
	{ tar -b 1 -cf - -C "$dir" manifest.json | head -c -1024; cat "$archive"; } | "$dockershim" load >/dev/null
fi
