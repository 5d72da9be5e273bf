# Prints the stamp in $l, which is the JSON from quorate-lb's health endpoint.
case $l in *'"stamp":"'*) l=${l#*'"stamp":"'}; echo "${l%%'"'*}" ;; esac
