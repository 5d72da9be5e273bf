# Prints when the CA's key file ($1) was written, and a line for each client certificate in the audit log ($2) and its rotated files: its
# fingerprint, first and last request, last address and user. API servers log fingerprints since v1.32.
frame switched; date -u -r "$1" +%Y-%m-%dT%H:%M:%SZ
frame log; [ ! -s "$2" ] || echo yes
frame users
[ ! -s "$2" ] || nice grep -hsF 'X509SHA256=' "${2%.*}"-*."${2##*.}" "$2" | nice awk '
function after(start,  i, rest) { i = index($0, start); if (!i) return "-"; rest = substr($0, i + length(start), 300); return substr(rest, 1, index(rest, "\"") - 1) }
{ c = after("X509SHA256="); t = after("\"requestReceivedTimestamp\":\"")
  if (!(c in first) || t < first[c]) first[c] = t
  if (t > last[c]) { last[c] = t; who[c] = after("\"sourceIPs\":[\"") " " after("\"user\":{\"username\":\"") } }
END { for (c in first) print c, first[c], last[c], who[c] }'
frame_end
