package service

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// unitState is a unit's state as systemd reports it.
type unitState struct {
	load, active, sub, file, result string
	pid, restarts                   int
	since                           time.Duration // how long it has been active
	began                           time.Time     // when it became active; zero if unknown
	read, version                   string
}

// systemdStates parses the frames "units" (blocks of systemctl show), "uptime", "clock" (seconds), "stamps" (lines like
// /proc/7/environ:QUORATE_CONFIG=digest) and "versions" (lines like /etc/systemd/system/etcd.service:Environment=QUORATE_VERSION=3.6.8).
func systemdStates(frames map[string]string) map[string]unitState {
	out := map[string]unitState{}
	uptime, _ := strconv.ParseFloat(strings.Fields(frames["uptime"] + " 0")[0], 64)
	clock, _ := strconv.ParseFloat(strings.TrimSpace(frames["clock"]), 64)
	stamps, versions := Pairs(frames["stamps"], ":"+StampEnv+"="), Pairs(frames["stamps"], ":"+VersionEnv+"=")
	ofUnits := Pairs(frames["versions"], ":Environment="+VersionEnv+"=")
	for _, block := range strings.Split(frames["units"], "\n\n") {
		m := Pairs(block, "=")
		name := strings.TrimSuffix(m["Id"], ".service")
		if name == "" {
			continue
		}
		u := unitState{load: m["LoadState"], active: m["ActiveState"], sub: m["SubState"], file: m["UnitFileState"], result: m["Result"]}
		u.pid, _ = strconv.Atoi(m["MainPID"])
		u.restarts, _ = strconv.Atoi(m["NRestarts"])
		environ := fmt.Sprintf("/proc/%d/environ", u.pid)
		u.read, u.version = stamps[environ], versions[environ]
		if u.pid == 0 {
			u.version = ofUnits[Systemd{}.Path(name)]
		}
		if began, err := strconv.ParseInt(m["ActiveEnterTimestampMonotonic"], 10, 64); err == nil && began > 0 {
			u.since = max(0, time.Duration(uptime*float64(time.Second))-time.Duration(began)*time.Microsecond)
			if clock > 0 {
				u.began = time.Unix(0, 0).Add(seconds(clock) - u.since)
			}
		}
		out[name] = u
	}
	return out
}

func (u unitState) state(w Watch) State {
	s := State{Installed: u.load != "" && u.load != "not-found", Masked: u.load == "masked", Boot: u.file,
		Moving: u.active == "activating" || u.active == "deactivating", Restarting: u.sub == "auto-restart",
		Restarts: u.restarts, Since: u.since, Started: u.began,
		PID: u.pid, Read: u.read, Version: u.version, As: unitOf(w.Name), Logs: "journalctl -u " + w.Name}
	switch {
	case !s.Installed:
		s.Word = "not installed"
	case s.Restarting:
		s.Word = "restarting"
	case u.active == "failed" && u.result != "":
		s.Word = "failed (" + u.result + ")"
	default:
		s.Word = u.active
	}
	// An etcd member that waits for its peers counts as up, because they are waiting for it too. A process that may still crash during
	// startup does not.
	switch {
	case u.active == "active":
		s.Young = w.Silent && young(u.since, u.restarts)
		s.Up = !s.Young
	case u.active == "reloading":
		s.Up = true
	case u.active == "activating":
		s.Up = u.sub == "start-post" || w.ServesStarting && u.sub == "start"
	}
	s.Up = s.Up && (s.Installed || !w.Drains)
	s.CrashLooping = s.Restarting || u.active == "failed" ||
		u.restarts > 0 && (u.active == "activating" || u.active == "active" && u.since < minUptimeAfterRestart)
	return s
}
