package service

import (
	_ "embed"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// Systemd runs each component as a systemd unit.
type Systemd struct{ written }

// Path returns the path of the unit file.
func (Systemd) Path(name string) string { return layout.UnitDir + "/" + unitOf(name) }

// Stamped puts the stamp into the process's environment, and adds the settings that the stamp does not cover.
func (Systemd) Stamped(s Service, stamp string) string {
	if s.Reload { // its environment would be stale after a reload
		return s.Unit
	}
	env := fmt.Sprintf("[Service]\nEnvironment=%s=%s\n", StampEnv, stamp)
	if s.Version != "" {
		env += fmt.Sprintf("Environment=%s=%s\n", VersionEnv, s.Version)
	}
	if s.OOMScore != 0 {
		env += fmt.Sprintf("OOMScoreAdjust=%d\n", s.OOMScore)
	}
	return strings.Replace(s.Unit, "[Service]\n", env, 1)
}

//go:embed opendirs.sh
var openDirs string

// Begin enables the units and runs daemon-reload, only once because that runs all generators. First it makes the directories above the
// binaries accessible, because services run as their own users and existing directories may be more restrictive.
func (Systemd) Begin(names []string) string {
	units := lists.Map(names, func(n string) string { return " " + unitOf(n) })
	own := layout.Quorate()
	return openDirs + fmt.Sprintf("open_dirs %[2]s %[3]s %[3]s/*/ %[4]s\n"+
		"systemctl unmask -q --no-reload%[1]s; systemctl enable -q --no-reload%[1]s; systemctl daemon-reload\n",
		strings.Join(units, ""), own.State, own.BinDir, own.Store)
}

// Apply does not wait for a start, because an etcd member finishes starting only when its peers do.
func (Systemd) Apply(s Service, c Change) string {
	unit := unitOf(s.Name)
	switch c {
	case Reload:
		return fmt.Sprintf("systemctl reload %s\n", unit)
	case Start, Restart:
		verb := "restart"
		if s.Resumes { // if it is active, it is still draining, so keep its clients
			verb = "reload-or-restart"
		}
		return fmt.Sprintf("systemctl reset-failed -q %[1]s 2>/dev/null || true; systemctl %[2]s --no-block %[1]s\n", unit, verb)
	}
	return ""
}

//go:embed movedropins.sh
var moveDropIns string

// SetOverridesAside moves the drop-ins that change the service's commands. Others stay, because users may set a proxy or a limit.
func (Systemd) SetOverridesAside(name string) string {
	return fmt.Sprintf("UNIT=%s AT_KEPT=%s\n", unitOf(name), layout.Quorate().Kept) + moveDropIns
}

// Diagnose prints the unit's state, drop-ins and journal. It adds SELinux denials, which a service's own log does not explain.
func (Systemd) Diagnose(name string) string {
	return diagnoseText + "diagnose_unit " + name + " " + host.Quote(selinuxNote)
}
