#!/bin/sh
# iptables, ip6tables and their -save and -restore commands in the kube-proxy image. They use the backend that has the chains of the kubelet
# or of an earlier kube-proxy. The choice is saved, because reloading a firewall deletes those chains. The image has no other utilities.
saved=/tmp/iptables-backend

# in_use BACKEND OPTION...
in_use() {
	program=/usr/sbin/xtables-$1-multi
	shift
	case $("$program" iptables-save "$@"; "$program" ip6tables-save "$@") in *:KUBE-*) ;; *) return 1 ;; esac
}

{
	if ! read -r backend <$saved; then
		backend=nft
		if ! in_use nft -t mangle && in_use legacy; then backend=legacy; fi # naming a legacy table would create it
		echo $backend >$saved
	fi
} 2>/dev/null
exec "/usr/sbin/xtables-$backend-multi" "${0##*/}" "$@"
