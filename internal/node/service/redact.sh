# See Redact in redact.go. Only words are replaced, so the punctuation of any YAML or JSON style stays intact. The replacement starts with
# a letter that is also valid after a backslash. Where PEM in base64 begins, it gets the prefix LS0t ("---"). Where that ends, with "-END"
# in any of its three encodings, it gets the suffix RU5E ("END"). That lets KeyIsTruncated judge a key that stays on the host.
redact_awk='function redact(file, keys,    lines, count, all, i, l, out, gap, word, shown, before_comment, hidden) {
	keys = "(" keys "|kind|current-context|name|cluster|user)"
	while ((getline l < file) > 0) { lines[++count] = l; if (index(l, "*")) all = all l "\n" }
	close(file)
	sub(/^\357\273\277/, "", lines[1])
	for (i = 1; i <= count; i++) {
		l = lines[i]; out = ""; before_comment = -1
		if (l ~ /^[ \t]*#/) l = ""
		if (l ~ /^%YAML /) continue
		while (match(l, /[^][ \t\r"\047{},:#\\]+/)) {
			gap = substr(l, 1, RSTART - 1); word = substr(l, RSTART, RLENGTH); l = substr(l, RSTART + RLENGTH)
			if (gap ~ /[ \t]#/ && before_comment < 0) { before_comment = shown + 0; shown = 0 }
			if (word == "client-key-data" || l ~ /^(["\047][ \t]*:|[ \t]*:([ \t\r]|$))/) shown = word ~ ("^" keys "$")
			else if (word ~ /^[&*][A-Za-z0-9_-]+$/ && gap !~ /["\047]$/) {
				if (all ~ (keys "[\"\047]? *: *[*]" substr(word, 2) "[^A-Za-z0-9_-]")) shown = 1
			} else if (!shown && word !~ /^([-.?~]+|[|>][-+0-9]*|!![a-z]+|null)$/) {
				hidden = substr(hidden, length(hidden) > 7 ? length(hidden) - 6 : 1) word
				word = (word ~ /^LS0t/ ? "LS0t" : "") "redacted" (hidden ~ /LS0tRU5E|LS1FTkQg|LS0tLUVO/ ? "RU5E" : "")
			}
			out = out gap word
		}
		print out l
		if (before_comment >= 0) shown = before_comment
	}
}'
redacted() { [ ! -f "$1" ] || LC_ALL=C awk "$redact_awk"' BEGIN { redact(ARGV[1], ARGV[2]) }' "$1" "$2"; }
