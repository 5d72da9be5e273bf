# Read-only. Prints parts of the files that these variables list:
# $CERTS: the certificates, but never a key.
# $CONFS: kubeconfigs, without keys, tokens and passwords.
# $KUBELETS: the paths of the serving certificate and key in a kubelet configuration.
# $BALANCERS: load balancer configurations, in full.
# $KEYS: the mode, the owner and the start of the digest, if the file holds a private key.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
for f in $CERTS; do [ -f "$f" ] && { frame "cert $f"; sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' "$f"; }; done
for f in $CONFS; do [ -f "$f" ] && { frame "conf $f"; redacted "$f" 'server|client-certificate-data'; }; done
for f in $KUBELETS; do [ -f "$f" ] && { frame "kubelet $f"; redacted "$f" 'tlsCertFile|tlsPrivateKeyFile'; }; done
for f in $BALANCERS; do [ -f "$f" ] && { frame "balancer $f"; cat "$f"; }; done
frame "keys"; for f in $KEYS; do [ -f "$f" ] && grep -qs -- 'PRIVATE KEY-' "$f" && echo "$f $(stat -L -c '%a %U' "$f") $(sha256sum <"$f" | cut -c1-16)"; done
frame_end
