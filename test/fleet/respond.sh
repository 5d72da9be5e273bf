# shellcheck shell=bash
# The login shell reads this instead of running any command. $1 is the host's directory, and $2 how many seconds the real worker took
# to respond. It answers an inspection from $1/response, fails any other command, and executes nothing that it is sent. It starts no
# process, because all simulated workers share this machine's CPUs.
LC_ALL=C
echo >>"$1/commands"
[[ $SSH_ORIGINAL_COMMAND =~ quorate-begin-[0-9a-f]+ ]] || exit 1
echo "${BASH_REMATCH[0]}"
echo "${BASH_REMATCH[0]}" >&2
read -r -N 1000000 script
if [[ $script != *'frame "machine-id"'* || ! ${script:0:100} =~ ^quorate_mark=([^;]+) ]]; then
	echo "a simulated worker runs no commands" >&2
	exit 1
fi
mark=${BASH_REMATCH[1]}
read -r -t "$2" <>"$1/silent" # a FIFO
mapfile -d '' sections <"$1/response"
printf -v response "\n$mark %s" "${sections[@]}" "now
$EPOCHREALTIME
"
echo "$response
$mark"
