package inspect

import (
	"fmt"

	"quorate.dev/quorate/internal/node/host"
)

// OldHost reports whether the host is of CentOS 7's age: its systemd lacks directives that quorate's units need. Such a host can be
// observed, backed up, renewed and removed, but is replaced rather than upgraded.
func (f Facts) OldHost() bool { return f.Systemd != 0 && f.Systemd < host.MinSystemd }

// systemdVersion parses the output of systemctl --version. It returns 0 if that fails.
func systemdVersion(text string) (version int) {
	if _, err := fmt.Sscanf(text, "systemd %d", &version); err != nil {
		return 0
	}
	return version
}
