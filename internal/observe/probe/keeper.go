package probe

import (
	"encoding/json"
	"strings"

	"quorate.dev/quorate/internal/keep"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/workload"
)

// Keeper is the timer of quorate keep on a host.
type Keeper struct {
	Timer  model.Installed // its files; valid while it is switched on
	Report keep.Report     // zero: no round has left one
}

func readKeeper(files, state, report string) (k Keeper) {
	sums := map[string]string{}
	for sum, path := range workload.Pairs(files, "  ") {
		sums[path] = sum
	}
	if len(sums) > 0 {
		k.Timer = model.Installed{Digest: workload.DiskDigest(sums), Valid: strings.Join(strings.Fields(state), " ") == "active enabled"}
	}
	if json.Unmarshal([]byte(report), &k.Report) != nil {
		k.Report = keep.Report{}
	}
	return k
}
