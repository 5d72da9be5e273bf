# Read-only. Prints parts of the files that these variables list:
# $CERTS: the certificates, but never a key.
# $CONFS: kubeconfigs, without keys, tokens and passwords.
# $BALANCERS: load balancer configurations, in full.
# $KEYS: the mode, the owner and the start of the digest, if the file holds a private key.
# It also lists the v2 keys of the member that $ETCD gives the arguments for.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
for f in $CERTS; do [ -f "$f" ] && { frame "cert $f"; sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' "$f"; }; done
for f in $CONFS; do [ -f "$f" ] && { frame "conf $f"; redacted "$f" server; }; done
for f in $BALANCERS; do [ -f "$f" ] && { frame "balancer $f"; cat "$f"; }; done
frame "keys"; for f in $KEYS; do [ -f "$f" ] && grep -qs -- 'PRIVATE KEY-' "$f" && echo "$f $(stat -L -c '%a %U' "$f") $(sha256sum <"$f" | cut -c1-16)"; done
frame "v2"; [ -z "$ETCD" ] || (set -f; v2_keys $ETCD)
frame_end
