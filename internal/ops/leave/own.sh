# $1: the hosts file.
# $own lists what quorate may have put on an adopted host, apart from the timer and the marker file. It names no parent directory, because
# people keep cluster files and backups there.
hosts=$1
own="$AT_PROGRAMS/bin $AT_VERSIONS $AT_TOOLS $AT_STORE $AT_STAGE $AT_BALANCER_CONFIG $AT_NAMES $AT_NAMES_HOOK $AT_ROLLS $AT_RECORDS"
