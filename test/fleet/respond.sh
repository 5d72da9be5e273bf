# shellcheck shell=sh
# sshd runs this instead of every command. $1 is the host's directory, and $2 how many seconds the real worker took to respond.
# It answers an inspection from $1/response, fails any other command, and executes nothing that it is sent.
echo >>"$1/commands"
begin=${SSH_ORIGINAL_COMMAND#*quorate-begin-}
begin=quorate-begin-${begin%%[!0-9a-f]*}
echo "$begin"
echo "$begin" >&2
IFS='=;' read -r _ mark _
[ "$(grep -c '^frame "machine-id"')" = 1 ] || { echo "a simulated worker runs no commands" >&2; exit 1; }
sleep "$2"
sed "s/^@MARK@/$mark/" "$1/response"
exec date "+%n$mark now%n%s.%N%n%n$mark"
