package doctor

import (
	_ "embed"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
)

//go:embed checkpoint.sh
var checkpointText string

func (s *Seen) damagedCheckpoints(id model.HostID) (faults []fault) {
	if s.Facts[id].Up(model.Kubelet) {
		return nil
	}
	for file := range strings.FieldsSeq(s.hosts[id].Text("checkpoints")) {
		faults = append(faults, fault{problem: "the checkpoint " + file + " is damaged, which prevents the kubelet from starting",
			fix: "run `mv " + host.Quote(file) + " " + host.Quote(file+".damaged") + "` and `systemctl restart " +
				s.Goal.LayoutOn(id).Unit(model.Kubelet) + "`; then recreate any pods on this node that have exclusive CPUs or pinned memory",
			fails: func(p planned) bool { return p.starts(model.Kubelet) }})
	}
	return faults
}
