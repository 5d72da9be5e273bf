# Functions that find the keys on an adopted host. See secretVariables for $secrets and $secrets_in_use.
a_key='PRIVATE KEY-----|client-key-data.?:|(^|[{,] *|")kind"?: *.?EncryptionConfig'

search="/etc /root /home /opt /srv"

# is_kubeadm_key FILE: succeeds if the file is one of the keys or kubeconfigs that kubeadm generates for each host.
is_kubeadm_key() {
	case $1 in
	*/admin.conf | */super-admin.conf | */kubelet.conf | */bootstrap-kubelet.conf | */controller-manager.conf | */scheduler.conf) ;;
	*/apiserver.key | */apiserver-kubelet-client.key | */apiserver-etcd-client.key | */front-proxy-client.key) ;;
	*/etcd/server.key | */etcd/peer.key | */etcd/healthcheck-client.key) ;;
	*) return 1 ;;
	esac
}

# find_keys [DIR]: lists the files that look like keys, where those are usually kept.
find_keys() {
	for f in $AT_ETCD_CA_CERT $AT_KUBELET_CLIENT ${secrets:-} ${secrets_in_use:-}; do set -- "$@" "${f%/*}"; done
	{
		timeout 60 find -H $search "$@" -xdev -maxdepth 6 \( -name .ssh -o -name 'ssh_host_*' \) -prune -o \
			-type f -size -64k -exec grep -lsIE -e "$a_key" {} + 2>/dev/null
		[ $? != 124 ] || echo "whatever a search did not reach within a minute"
	} | sort -u
}

# A file of tokens does not look like a key, but the inventory knows it.
report_remaining_keys() {
	{
		find_keys $AT_PKI
		for f in ${secrets:-}; do [ ! -f "$f" ] || echo "$f"; done
	} | sort -u | sed 's/.*/left &, which may contain a key: check it before you dispose of the machine/'
}
