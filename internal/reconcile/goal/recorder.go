package goal

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/node/host"
)

// recorderUnit takes the cluster's name, a digest of the settings, the binary, the name of the runtime directory and the
// writable directories. The recorder cannot write to etcd's data, and is the first to go when the host runs out of memory.
const recorderUnit = `# Written by quorate; changes are overwritten.
[Unit]
Description=Record the history of etcd
X-Quorate=%s
X-Quorate-Settings=%s
After=network.target remote-fs.target
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=%s keep record
Restart=always
RestartSec=3s
TimeoutStopSec=20s
Environment=GOMEMLIMIT=40MiB
MemoryMax=256M
OOMScoreAdjust=500
Nice=5
IOSchedulingPriority=7
UMask=0077
RuntimeDirectory=%s
ReadWritePaths=%s
ProtectSystem=strict
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectControlGroups=yes
PrivateDevices=yes
NoNewPrivileges=yes
CapabilityBoundingSet=CAP_DAC_OVERRIDE
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6
RestrictNamespaces=yes
LockPersonality=yes

[Install]
WantedBy=multi-user.target
`

// RecorderFiles returns the unit file of a host's history recorder, or nil if it has none.
func (g *Goal) RecorderFiles(h *Host) []host.File {
	if g.File.Spec.History() == nil || !h.Node.Etcd || !g.hasTimer(h) {
		return nil
	}
	at, c := g.Layout.Own.Keep, g.timerConfig(h)
	writable := at.History
	if b := c.Keep.Backup; b != nil && b.Directory != "" { // "-" lets it start without the directory, and report that
		writable += " " + strconv.Quote("-"+strings.ReplaceAll(b.Directory, "%", "%%"))
	}
	if h.Inputs.OldHost { // its ProtectSystem does not cover /var
		writable += "\nReadOnlyDirectories=-" + g.Layout.Etcd.Data
	}
	// Settings that the recorder reads only at startup are in the digest, so that changing them restarts it.
	settings := host.Sum(asJSON([]any{c.Binary, c.Keep.History}))[:16]
	unit := fmt.Appendf(nil, h.ownUnit(recorderUnit), g.Want.Name, settings, at.Binary, path.Base(path.Dir(at.Recorded)), writable)
	return []host.File{{Path: at.Recorder, Content: unit, Mode: 0o644}}
}
