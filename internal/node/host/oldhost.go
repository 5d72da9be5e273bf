package host

import _ "embed"

// MinSystemd is the first version of systemd that has all the directives and options that quorate needs on a new host.
const MinSystemd = 236

// OldHost defines the shell function old_host, which recognizes a host of CentOS 7's age. Scripts use it only where no form works on all
// hosts.
//
//go:embed oldhost.sh
var OldHost string
