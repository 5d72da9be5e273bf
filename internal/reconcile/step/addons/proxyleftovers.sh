# Prints what still handles Services from iptables or IPVS mode. kube-proxy removes that on starting in nftables mode, but ignores errors.
{
	ip -o link show kube-ipvs0 || true
	for save in iptables-save ip6tables-save iptables-legacy-save ip6tables-legacy-save iptables-nft-save ip6tables-nft-save; do
		$save | grep -e '-j KUBE-SERVICES$' || true
	done
} 2>/dev/null
