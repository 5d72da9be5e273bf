package plan

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/model"
)

// Risk is the impact that a stage may have during and after it.
type Risk uint8

// The risks, in increasing order.
const (
	Safe    Risk = iota // the cluster tolerates the same failures as before
	Exposed             // the cluster works, but a host becomes a single point of failure
	Outage              // etcd's quorum, the API, or the route of a worker or a fixed client is lost
)

func (r Risk) String() string { return [...]string{"safe", "exposed", "outage"}[r] }

// MarshalText encodes the risk as its name.
func (r Risk) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// judge assesses the risk of steps, relative to the state before the stage.
type judge struct {
	c       *model.Cluster // steps are applied to it and reverted
	before  model.Health
	serving []model.HostID
}

func newJudge(c *model.Cluster) *judge {
	return &judge{c, c.Health(), c.Serving()}
}

// risk assesses a single step. Most steps do not affect health, and take a fast path. A non-critical host can harm only itself, which
// counts only if it is left without a route after the step.
func (j *judge) risk(s Step) Risk {
	id := s.About().Host
	h := j.c.Hosts[id]
	if j.c.IsCritical(id) {
		if len(j.blind(s)) == 0 && !j.vital(id, h, s.Effect) && !j.vital(id, h, s.Interim) {
			return Safe
		}
		r, _ := j.verdict([]Step{s})
		return r
	}
	cut, strands := false, j.c.Strands(id, j.serving)
	j.c.Try(s.Effect, func() {
		cut = j.c.Strands(id, j.serving) && !strands && h.Runs(model.Kubelet)
	}, id)
	if cut {
		return Outage
	}
	return Safe
}

// vital reports whether a change to a host can affect the cluster's health.
func (j *judge) vital(id model.HostID, before model.Host, change func(*model.Cluster)) (yes bool) {
	j.c.Try(change, func() {
		after := j.c.Hosts[id]
		yes = before.Vital() != after.Vital()
	}, id)
	return yes
}

// verdict assesses steps that run in parallel. It returns the worse of the risks during and after them, with its reasons.
func (j *judge) verdict(steps []Step) (Risk, []harm) {
	own := map[model.HostID]bool{}
	for _, s := range steps {
		own[s.About().Host] = true
	}
	ids := slices.Collect(maps.Keys(own))
	was := make([]model.Vital, len(ids))
	for i, id := range ids {
		h := j.c.Hosts[id]
		was[i] = h.Vital()
	}
	// Recompute the health only if the vital state of a host changes.
	health := func(change func(Step, *model.Cluster)) (h model.Health) {
		h = j.before
		j.c.Try(func(c *model.Cluster) {
			for _, s := range steps {
				change(s, c)
			}
		}, func() {
			for i, id := range ids {
				if now := j.c.Hosts[id]; now.Vital() != was[i] {
					h = j.c.Health()
					h.Fatal = slices.DeleteFunc(h.Fatal, func(id model.HostID) bool {
						return !slices.Contains(j.before.Fatal, id) && !j.worse(id)
					})
					return
				}
			}
		}, ids...)
		return h
	}
	during, after := health(Step.Interim), health(Step.Effect)
	r1, says1 := j.compare(during, own, false)
	if says := j.blind(steps...); r1 == Safe && len(says) > 0 {
		r1, says1 = Exposed, says
	}
	if n := longest(steps); r1 == Outage && n > 0 {
		for i := range says1 {
			says1[i].seconds = n
		}
	}
	r2, says2 := j.compare(after, nil, true)
	if r2 > r1 || r2 == r1 && len(says1) == 0 {
		return r2, says2
	}
	if lasting := after.API && len(after.Clients) < len(j.before.Clients); lasting {
		return r1, append(says1, says2...)
	}
	return r1, says1
}

// worse reports whether losing a host would leave the cluster worse off than before the step. Losing only what the step itself brings
// back does not count.
func (j *judge) worse(id model.HostID) (yes bool) {
	j.c.Try(func(c *model.Cluster) {
		c.Edit(id, func(h *model.Host) { h.Reached = model.Unknown[bool]("lost") })
	}, func() {
		end := j.c.Health()
		stranded := slices.DeleteFunc(minus(end.Stranded, j.before.Stranded), func(w model.HostID) bool { return w == id })
		yes = j.before.Etcd && !end.Etcd || j.before.API && !end.API || len(stranded) > 0
	}, id)
	return yes
}

// blind returns a warning for each etcd member or API server that the steps restart while the control plane is down. Health cannot show
// the cost of that: the component may have been about to recover.
func (j *judge) blind(steps ...Step) (says []harm) {
	if j.before.Etcd && j.before.API {
		return nil
	}
	for _, s := range steps {
		id := s.About().Host
		for _, v := range []model.Component{model.Etcd, model.APIServer} {
			was := j.c.Hosts[id]
			if !was.Runs(v) || v == model.Etcd && j.before.Etcd {
				continue
			}
			stays := false // stopping it is the purpose of the step
			j.c.Try(s.Effect, func() { stays = j.c.Hosts[id].Components[v].Running.Is("") }, id)
			j.c.Try(s.Interim, func() {
				if h := j.c.Hosts[id]; !stays && h.Components[v].Running.Is("") {
					says = append(says, harm{kind: blindRestart, hosts: []model.HostID{id}, subject: v.String()})
				}
			}, id)
		}
	}
	return says
}

// longest returns the longest typical downtime of the steps in seconds, or 0 if any is unknown.
func longest(steps []Step) (n int) {
	for _, s := range steps {
		one := s.About().Seconds
		if one == 0 {
			return 0
		}
		n = max(n, one)
	}
	return n
}

// compare returns the risk of h relative to the health before the stage, with its reasons. The hosts in own may lose their route.
func (j *judge) compare(h model.Health, own map[model.HostID]bool, lasting bool) (Risk, []harm) {
	var says []harm
	if j.before.Etcd && !h.Etcd {
		says = append(says, harm{kind: quorumLost, lasting: lasting})
	}
	if j.before.API && !h.API {
		says = append(says, harm{kind: apiLost, lasting: lasting})
	} else if j.before.API {
		lost := slices.DeleteFunc(minus(h.Stranded, j.before.Stranded), func(id model.HostID) bool {
			was := j.c.Hosts[id]
			return own[id] || !was.Runs(model.Kubelet) // a stopped kubelet has nothing to lose
		})
		if len(lost) > 0 {
			says = append(says, harm{kind: hostsStranded, lasting: lasting, hosts: lost})
		}
		for _, client := range j.before.Clients {
			if !slices.Contains(h.Clients, client) {
				says = append(says, harm{kind: clientCutOff, lasting: lasting, subject: client.Name})
			}
		}
	}
	if len(says) > 0 {
		return Outage, says
	}
	if !j.before.Etcd || !j.before.API {
		return Safe, nil // something that does not work yet cannot be lost
	}
	if fatal := minus(h.Fatal, j.before.Fatal); len(fatal) > 0 {
		return Exposed, []harm{{kind: singlePoint, lasting: lasting, hosts: fatal}}
	}
	return Safe, nil
}

// together greedily selects steps that are still safe in parallel: it takes a batch whole if that is safe, and otherwise bisects it. The
// steps in beside are already running; they count toward the risk, but are not returned.
func (j *judge) together(steps []Step, beside ...Step) []Step {
	var free, vital []Step
	chosen := beside
	for _, s := range steps {
		if j.c.IsCritical(s.About().Host) {
			vital = append(vital, s)
		} else {
			free = append(free, s)
		}
	}
	var add func([]Step)
	add = func(batch []Step) {
		if len(batch) == 0 {
			return
		}
		joint := append(slices.Clone(chosen), batch...)
		if r, _ := j.verdict(joint); r == Safe {
			chosen = joint
		} else if len(batch) > 1 {
			add(batch[:len(batch)/2])
			add(batch[len(batch)/2:])
		}
	}
	add(vital)
	return append(chosen[len(beside):], free...)
}

func minus(a, b []model.HostID) []model.HostID {
	return slices.DeleteFunc(slices.Clone(a), func(id model.HostID) bool { return slices.Contains(b, id) })
}
