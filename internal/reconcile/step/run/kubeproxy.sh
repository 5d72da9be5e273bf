# See DropUnusedChains in kubeproxy.go.
for family in ip ip6; do
	for chain in $(nft list chains $family 2>/dev/null | awk '$2 ~ /^endpoint-.*-default\/kubernetes\// { print $2 }'); do
		nft delete chain $family kube-proxy "$chain" 2>/dev/null || true
	done
done
