package plan

import "encoding/json"

// The JSON representation of a plan, which omits the cluster states.
type (
	planJSON struct {
		Summary  string        `json:"summary"`
		Risk     Risk          `json:"risk"`
		Stages   []stageJSON   `json:"stages"`
		Blocked  []refusedJSON `json:"blocked"`
		Deferred []refusedJSON `json:"deferred"`
		Notes    []string      `json:"notes,omitempty"`
		Ending   *Ending       `json:"afterwards,omitempty"`
	}
	stageJSON struct {
		Risk  Risk     `json:"risk"`
		Says  []string `json:"says,omitempty"`
		Stop  string   `json:"stop,omitempty"`
		Steps []About  `json:"steps"`
	}
	refusedJSON struct {
		About
		Reason string `json:"reason"`
	}
)

// MarshalJSON encodes the plan for --output json. Empty lists are [], never null.
func (p Plan) MarshalJSON() ([]byte, error) {
	out := planJSON{Summary: p.Summary(), Risk: p.Risk(), Stages: []stageJSON{},
		Blocked: refusals(p.Blocked), Deferred: refusals(p.Deferred), Notes: p.Notes, Ending: p.Ending()}
	for _, st := range p.Stages {
		s := stageJSON{Risk: st.Risk, Says: st.Reasons, Stop: st.Stop, Steps: []About{}}
		for _, step := range st.Steps {
			s.Steps = append(s.Steps, step.About())
		}
		out.Stages = append(out.Stages, s)
	}
	return json.Marshal(out)
}

func refusals(refused []Refused) []refusedJSON {
	out := []refusedJSON{}
	for _, r := range refused {
		out = append(out, refusedJSON{r.Step, r.Err.Error()})
	}
	return out
}
