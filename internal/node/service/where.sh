# An adopted unit may listen only on the host's own address, and etcd's loopback listener may not use TLS.
own=$(ss -Hltn "( sport = :$PORT_API_SERVER or sport = :$PORT_ETCD_CLIENT )" 2>/dev/null)
# A load balancer may have the API server's port on loopback. Until the server listens, requests must not reach other hosts through that.
case $own in *" $at_api:$PORT_API_SERVER "*)
	ss -Hltnp "src $at_api:$PORT_API_SERVER" 2>/dev/null | grep -q '"kube-apiserver"' || at_api=${at_api%.*}.2 ;;
esac
while read -r s q b a rest; do
	case $a in
	127.* | 0.0.0.0:* | '*:'* | '[::'* | ::*) ;;
	*:$PORT_API_SERVER) at_api=${a%:*} ;;
	*:$PORT_ETCD_CLIENT) at_etcd=${a%:*} ;;
	esac
done <<END
$own
END
