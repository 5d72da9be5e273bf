package service

import (
	_ "embed"
	"slices"
	"strings"
)

// Iptables defines the shell functions replace_rules and delete_rules, for hosts of CentOS 7's age, which have no usable nft.
//
//go:embed iptables.sh
var Iptables string

// RetryWithOpenSSL defines the shell function retry_with_openssl, for the requests that the curl of such a host cannot send.
//
//go:embed openssl.sh
var RetryWithOpenSSL string

// newerDirectives are those in quorate's units that systemd 219 lacks. It has SystemCallFilter, but none of the sets of system calls, so
// it would allow almost nothing.
var newerDirectives = strings.Fields(`LockPersonality LogLevelMax MemoryDenyWriteExecute ProtectClock ProtectControlGroups ProtectHostname
	ProtectKernelLogs ProtectKernelModules ProtectKernelTunables ProtectProc RemoveIPC RestrictNamespaces RestrictRealtime RestrictSUIDSGID
	SystemCallErrorNumber SystemCallFilter`)

var olderSpellings = strings.NewReplacer("\nType=exec", "\nType=simple", "\nProtectSystem=strict", "\nProtectSystem=full",
	"\nMemoryMax=", "\nMemoryLimit=", "\nReadWritePaths=", "\nReadWriteDirectories=",
	"\nExecReload=+", "\nPermissionsStartOnly=yes\nExecReload=",
	"\nStartLimitIntervalSec=0\n\n[Service]", "\n\n[Service]\nStartLimitInterval=0")

// OldUnit rewrites the unit of quorate-lb, the maintenance timer or the history recorder for systemd 219.
func OldUnit(unit string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(olderSpellings.Replace(unit), "\n"), func(line string) bool {
		directive, _, _ := strings.Cut(line, "=")
		return slices.Contains(newerDirectives, directive)
	}), "\n")
}

// ForOldHost returns the service with a unit and a validation that systemd 219 accepts.
func (s Service) ForOldHost() Service {
	s.Unit, s.Verify = OldUnit(s.Unit), slices.Clone(s.Verify)
	for i, check := range s.Verify {
		s.Verify[i] = withoutStrict(check)
	}
	return s
}
