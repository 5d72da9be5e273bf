# old_host: succeeds if systemd is older than MinSystemd in oldhost.go. Sets $systemd to the output of systemctl --version.
old_host() {
	systemd=$(systemctl --version 2>/dev/null) || return 1
	case $systemd in "systemd 2"[0-2][0-9]* | "systemd 23"[0-5]*) ;; *) return 1 ;; esac
}
