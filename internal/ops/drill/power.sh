# Keeps a host powered off until its stdin is closed. Its stdout may have no reader by then. $1 is the power-off command, and $2 the
# power-on command.
trap '' PIPE HUP INT TERM
if output=$(sh -c "$1" 2>&1 </dev/null); then echo; read -r _; else echo "failed:" $output; fi
for _ in 1 2 3 4 5 6; do sh -c "$2" </dev/null >/dev/null 2>&1 && exit; sleep 5; done
exit 1
