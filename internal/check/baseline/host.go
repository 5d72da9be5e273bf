package baseline

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

//go:embed host.sh
var hostScript string

// The prefixes of names. The boot is listed only to tell later whether the host has rebooted.
const (
	servicePrefix = "service/"
	mountPrefix   = "mount"
	bootPrefix    = "boot/"
)

// readOnly ends the name of a mount that only has to be readable.
const readOnly = ":ro"

// inspectHost returns a host's services and mounts. worked is empty before the stage.
func inspectHost(ctx context.Context, h host.Host, worked []string) (results, error) {
	script := host.Script{What: "list services and mounts", Text: hostScript}
	for _, name := range worked {
		if unit, ok := strings.CutPrefix(name, servicePrefix); ok {
			script.Args = append(script.Args, unit+".service")
		}
	}
	reply, err := host.Inspect(ctx, h, script)
	if err != nil {
		return nil, err
	}
	return hostResults(reply.Text("boot"), reply.Text("services"), reply.Text("mounts"), worked), nil
}

// hostResults takes a service that was stopped or a file system that was unmounted, without a reboot, to be what the script is for.
func hostResults(boot, units, table string, worked []string) results {
	before := len(worked) == 0
	rebooted := !before && !slices.Contains(worked, bootPrefix+boot)

	found := mounts(table)
	found[bootPrefix+boot] = ""
	for _, name := range worked {
		if _, mounted := found[strings.TrimSuffix(name, readOnly)]; rebooted && !mounted && strings.HasPrefix(name, mountPrefix) {
			found[name] = "not mounted"
		}
	}

	for properties := range strings.SplitSeq(units, "\n\n") {
		u := unit(service.Pairs(properties, "="))
		name := servicePrefix + strings.TrimSuffix(u["Id"], ".service")
		stopped := u["ActiveState"] == "inactive"
		switch {
		case before && !u.isDaemon():
		case u["ActiveState"] == "active", stopped && (!rebooted || u.hasCompleted()):
			found[name] = ""
		default:
			found[name] = fmt.Sprintf("%s (%s), and its unit file is %s", u["ActiveState"], u["SubState"], cmp.Or(u["UnitFileState"], "missing"))
		}
	}
	return found
}

// unit has the properties of a systemd service.
type unit map[string]string

// isDaemon reports whether a running service is meant to run all the time, as opposed to on demand or for a login.
func (u unit) isDaemon() bool {
	if strings.Contains(u["Id"], "getty") {
		return false
	}
	switch u["UnitFileState"] {
	case "enabled":
		return true
	case "disabled", "generated", "linked":
		return u["Type"] != "dbus" && u["TriggeredBy"] == ""
	}
	return false
}

// hasCompleted reports whether a stopped service has run since the boot, or starts on demand.
func (u unit) hasCompleted() bool {
	ran := cmp.Or(u["InactiveExitTimestampMonotonic"], "0") != "0" && u["Result"] == "success"
	onDemand := u["Type"] == "dbus" || u["TriggeredBy"] != ""
	return ran || (onDemand && u["UnitFileState"] == "enabled")
}

// transientMount matches the mounts of the kernel, of logins, and of pods and containers under any root directory.
var transientMount = regexp.MustCompile(`^/(proc|sys|dev|run|var/run|tmp/\.[^/]+)(/|$)|/(pods|plugins|tmpmounts|\.zfs)/|[0-9a-f]{64}`)

// mounts reads a mount table. It leaves out what an automounter mounts on demand.
func mounts(table string) results {
	found := results{}
	var automatic []string
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 4 {
			continue
		}
		at, kind, options := fields[1], fields[2], strings.Split(fields[3], ",")
		onDemand := slices.ContainsFunc(automatic, func(dir string) bool { return strings.HasPrefix(at+"/", dir+"/") })

		switch {
		case kind == "autofs":
			automatic = append(automatic, at)
			found[mountPrefix+at] = ""
		case onDemand, transientMount.MatchString(at), slices.Contains([]string{"overlay", "squashfs", "nsfs", "rpc_pipefs"}, kind):
		case slices.Contains(options, "ro"):
			found[mountPrefix+at] = "mounted read-only"
			found[mountPrefix+at+readOnly] = ""
		default:
			found[mountPrefix+at] = ""
		}
	}
	return found
}
