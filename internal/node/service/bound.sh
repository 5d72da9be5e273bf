# The API server's static pod may listen on one address only, for example because HAProxy has its port on a virtual IP.
if [ -e "$AT_MANIFESTS/$UNIT_API_SERVER.yaml" ]; then
	a=$(awk '{ sub(/(^|[ \t])#.*/, ""); gsub(/[]["\047{},=\r]/, " ")
		for (i = 1; i <= NF; i++) if ($i != "-") { if (word ~ /^--bind[-_]address$/) value = $i; word = $i }
	} END { print value }' "$AT_MANIFESTS/$UNIT_API_SERVER.yaml" 2>/dev/null) || a=
	case $a in '' | 0.0.0.0 | :: | *[!0-9a-f.:]*) ;; *:*) at_api=[$a] ;; *) at_api=$a ;; esac
fi
