#!/bin/bash
# Gives Debian hosts of a lab the limits of CentOS 7, without restarting anything: the wrappers of oldtools.sh, bash as sh, and neither nft
# nor systemd-socket-activate. What the wrappers reject is logged in /var/log/oldhost.log. The real programs stay in /usr/bin, and the
# hidden ones are in /usr/lib/oldhost.
#
#   oldhost.sh LAB HOST...
set -euo pipefail
lab=${1:?usage: oldhost.sh LAB HOST...}
# shellcheck source=test/foreign/lib.sh
. "$(dirname "$0")/lib.sh"

age() {
	put "$1" /usr/lib/oldhost/oldtools 755 <"$here/oldtools.sh"
	on "$1" <<'EOF'
chmod 755 /usr/lib/oldhost
touch /var/log/oldhost.log
for tool in systemctl systemd-run systemd-analyze journalctl curl sync unshare apt-get; do
	ln -sf /usr/lib/oldhost/oldtools "/usr/local/sbin/$tool"
done
for tool in /usr/sbin/nft /usr/bin/systemd-socket-activate; do [ ! -e $tool ] || mv $tool /usr/lib/oldhost; done
ln -sf bash /bin/sh
EOF
}
each age "${@:2}"
