# See RemoveRedirect in redirect.go.
for f in ip ip6; do nft delete table $f quorate_redirect 2>/dev/null || true; done
for a in $({ ip -4 route show proto 118; ip -6 route show proto 118; } 2>/dev/null | cut -d' ' -f1); do
	ss -HKt state established dst "[$a]" >/dev/null 2>&1 || true
	if open=$(ss -Htn state established dst "[$a]") && [ -z "$open" ]; then ip route del "$a" proto 118; fi
done
rm -f $AT_REDIRECT
