package observe

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// Roll is the record of the latest `quorate roll`. Every control plane node has a copy, so that reading it needs neither the API nor the
// host in progress. It stays after the roll has ended, to supersede the copy on a host that was unreachable then.
type Roll struct {
	Serial  int    `json:"serial"` // the highest one counts
	ID      string `json:"id"`
	Command string `json:"command"` // only for display
	Chosen  string `json:"chosen"`  // how the hosts were selected
	Digest  string `json:"digest"`  // of the script, its arguments and the reboot policy

	Done      []model.HostID              `json:"done"`
	Remaining []model.HostID              `json:"remaining"` // empty once the roll has ended
	Current   map[model.HostID]BeforeRoll `json:"current"`   // the hosts in progress
}

// BeforeRoll is the state of a host before a roll changed it.
type BeforeRoll struct {
	BootID   string   `json:"bootID"`
	Cordoned bool     `json:"cordoned"`
	CgroupV1 bool     `json:"cgroupV1"`
	Working  []string `json:"working"`
	Pending  []string `json:"pending"` // the kinds of steps that apply would have taken
}

// Unfinished reports whether the roll has neither completed nor been abandoned.
func (r Roll) Unfinished() bool { return len(r.Remaining) > 0 }

// InProgress returns the keys of Current, sorted.
func (r Roll) InProgress() []model.HostID { return slices.Sorted(maps.Keys(r.Current)) }

// Advice tells how to continue or end the roll.
func (r Roll) Advice() string {
	resume := "run `" + r.Command + "`"
	if r.Command == "" || strings.ContainsAny(r.Command, "`\n") {
		resume = "repeat the command that began it"
	}
	return "unless it is still running, " + resume + "; or end it with `quorate roll --abandon`"
}

// Roll returns the newest readable record, or the zero value.
func (o *Observation) Roll() (newest Roll) {
	for _, id := range o.IDs() {
		var r Roll
		if text := o.Facts[id].Roll; text != "" && o.Have.Hosts[id].Roles.Has(model.ControlPlane) &&
			json.Unmarshal([]byte(text), &r) == nil && r.Serial > newest.Serial {
			newest = r
		}
	}
	if o.hidesRollCommand {
		newest.Command = ""
	}
	return newest
}

// HideRollCommand keeps a roll's command line, which may contain secrets, out of all reports on this observation.
func (o *Observation) HideRollCommand() { o.hidesRollCommand = true }

// rollRisks reports an unfinished roll, and the nodes that an abandoned one has left cordoned.
func (o *Observation) rollRisks() (risks []Risk) {
	r := o.Roll()
	warn := func(id model.HostID, problem, fix string) {
		risks = append(risks, Risk{Finding: finding.Finding{Host: string(id), Check: "roll", Level: finding.Warning, Problem: problem, Fix: fix}})
	}
	cordoned := lists.Where(r.InProgress(), func(id model.HostID) bool { return o.API.Nodes[id].Unschedulable && !r.Current[id].Cordoned })
	if !r.Unfinished() {
		for _, id := range cordoned {
			warn(id, "the node is cordoned, and a roll was abandoned there", "once it is repaired, run `kubectl uncordon "+string(id)+"`")
		}
		return risks
	}
	state := fmt.Sprintf("%d of %d hosts done", len(r.Done), len(r.Done)+len(r.Remaining))
	if len(r.Current) > 0 {
		state += ", in progress: " + model.Join(r.InProgress(), " ")
	}
	if len(cordoned) > 0 {
		state += ", cordoned: " + model.Join(cordoned, " ")
	}
	warn("", "a roll is unfinished ("+state+")", r.Advice())
	return risks
}
