# Installs a new cluster's keys with one rename, unless the host already has a CA.
# $1: the staged directory; $2: the PKI directory; $3: the CA certificate; $4: the backup directory; $5: etcd's subdirectory of $1.
[ -e "$3" ] && { echo "keys have appeared meanwhile; apply again" >&2; exit 1; }
chmod 755 "$1" "$5"; sync
if [ -d "$2" ]; then k=$4/$(date -u +%Y%m%dT%H%M%SZ)$2; mkdir -p "${k%/*}"; mv -T "$2" "$k"; fi
mv -T "$1" "$2"; sync
