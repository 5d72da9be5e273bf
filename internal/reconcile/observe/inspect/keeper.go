package inspect

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

// Agent is the state of the maintenance timer and the history recorder on a host.
type Agent struct {
	Timer  model.Installed // its files; valid while it is enabled and active
	Report agent.Report    // zero if no run has written a report
	// Installed is when the timer was written; only known while there is no report.
	Installed time.Time
	Recorder  model.Installed // its unit; valid while it is enabled and systemd runs or restarts it
	Recording agent.Recording // zero if the recorder is not running, or has just started
}

func readAgent(frames map[string]string) (k Agent) {
	k.Timer = readUnit(frames["keep"], frames["keeps"], "active enabled")
	k.Recorder = readUnit(frames["recorder"], frames["recorder-state"], "active enabled", "activating enabled")
	if json.Unmarshal([]byte(frames["kept"]), &k.Report) != nil {
		k.Report = agent.Report{}
	}
	if json.Unmarshal([]byte(frames["recorder-report"]), &k.Recording) != nil {
		k.Recording = agent.Recording{}
	}
	if seconds, err := strconv.ParseInt(strings.TrimSpace(frames["keep-since"]), 10, 64); err == nil {
		k.Installed = time.Unix(seconds, 0)
	}
	return k
}

// readUnit takes the output of sha256sum for the files of a unit, its state, and the states in which it counts as on.
func readUnit(files, state string, on ...string) model.Installed {
	sums := map[string]string{}
	for _, line := range Lines(files) { // two files may have the same content
		if sum, path, ok := strings.Cut(line, "  "); ok {
			sums[path] = sum
		}
	}
	if len(sums) == 0 {
		return model.Installed{}
	}
	return model.Installed{Digest: service.DiskDigest(sums), Valid: slices.Contains(on, strings.Join(strings.Fields(state), " "))}
}
