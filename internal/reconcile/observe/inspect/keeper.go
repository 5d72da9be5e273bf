package inspect

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

// Agent is the timer of quorate keep on a host.
type Agent struct {
	Timer  model.Installed // its files; valid while it is switched on
	Report agent.Report    // zero: no round has left one
	// Installed is when the timer was written; only known while there is no report.
	Installed time.Time
}

func readKeeper(files, state, report, installed string) (k Agent) {
	sums := map[string]string{}
	for sum, path := range service.Pairs(files, "  ") {
		sums[path] = sum
	}
	if len(sums) > 0 {
		k.Timer = model.Installed{Digest: service.DiskDigest(sums), Valid: strings.Join(strings.Fields(state), " ") == "active enabled"}
	}
	if json.Unmarshal([]byte(report), &k.Report) != nil {
		k.Report = agent.Report{}
	}
	if seconds, err := strconv.ParseInt(installed, 10, 64); err == nil {
		k.Installed = time.Unix(seconds, 0)
	}
	return k
}
