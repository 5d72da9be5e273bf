# Prepares a node whose kubelet has lost its files. A kube-proxy that starts with the tables that kubeadm reset leaves may empty its
# Service map.
[ -d $AT_MANIFESTS ] || { (umask 022 && mkdir -p "${AT_MANIFESTS%/*}") && mkdir -m 700 $AT_MANIFESTS; }
pidof kube-proxy >/dev/null || for family in ip ip6; do nft delete table $family kube-proxy 2>/dev/null || true; done
for f in $AT_KUBELET_CONF $AT_KUBELET_CONFIG; do [ -s $f ] || rm -f $f; done # an empty file counts as lost
