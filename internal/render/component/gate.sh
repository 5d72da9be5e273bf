# Defines close_gate, and sets $open_gate to the code that undoes it, or to nothing if the host has no packet filter. gateScript fills in
# the placeholders.
nft= open_gate=
if old_host; then
	open_gate="$IPTABLES delete_rules quorate-gate"
	close_gate() {
		eval "$IPTABLES"
		refuse="-p tcp --dport $PORT_API_SERVER --syn -j REJECT --reject-with tcp-reset"
		set -- quorate-gate "INPUT ! -i lo $refuse" "OUTPUT -o lo -m owner ! --uid-owner 0 $refuse"
		replace_rules iptables "$@" || echo "iptables failed, so new connections may reach the API server before it is ready"
		replace_rules ip6tables "$@" # IPv6 may be disabled
	}
elif nft=$(command -v nft); then
	open_gate="$nft delete table @TABLE@"
	close_gate() {
		refuse="tcp dport $PORT_API_SERVER tcp flags & (syn | ack) == syn reject with tcp reset"
		nft "add table @TABLE@; flush table @TABLE@;
			add chain @TABLE@ new { type filter hook input priority -10; };
			add rule @TABLE@ new iif != lo $refuse;
			add chain @TABLE@ own { type filter hook output priority -10; };
			add rule @TABLE@ own oif lo meta skuid != 0 $refuse" 2>/dev/null
	}
else
	echo "nft is not installed, so new connections may reach the API server before it is ready"
	close_gate() { :; }
fi
