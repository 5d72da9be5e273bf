package lint

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// router is a vrrp_instance, with the configuration that contains it.
type router struct {
	statement
	top  []statement
	file string
}

// routers returns the instances of a Keepalived configuration, as far as it can be parsed.
func (c Config) routers() []router {
	top, _ := readerOf(c.Kind, c.Text).statements(0) // an error is reported for that file itself
	top = onAnyHost(top)
	return lists.Map(all(top, "vrrp_instance"), func(in statement) router { return router{in, top, c.Given[0]} })
}

func (r router) setting(name string) statement { s, _ := last(r.block, name); return s }

// group returns the vrrp_sync_group that the instance belongs to.
func (r router) group() (statement, bool) {
	for _, g := range all(r.top, "vrrp_sync_group") {
		members, _ := last(g.block, "group")
		if slices.ContainsFunc(members.block, func(m statement) bool { return slices.Contains(m.words, r.arg(1)) }) {
			return g, true
		}
	}
	return statement{}, false
}

// tracker is a script or process on which an instance depends. With a weight of 0, its failure releases the virtual IP.
type tracker struct {
	name         string
	line, weight int
	bonus        int // what it adds to the priority while it succeeds
}

func (r router) trackers() (out []tracker) {
	for _, by := range []string{"track_script", "track_process"} {
		for _, list := range all(r.block, by) {
			for _, t := range list.block {
				at, _ := weightOf(r.top, by, t)
				weight := count(at.words, "weight", 0)
				one := tracker{name: t.name(), line: at.line, weight: weight, bonus: max(weight, 0)}
				if slices.Contains(at.words, "reverse") { // the weight is subtracted: on failure if positive, on success if negative
					one.bonus = max(-weight, 0)
				}
				out = append(out, one)
			}
		}
	}
	return out
}

// priority returns the priority that the instance advertises while all its trackers succeed, plus change.
func (r router) priority(change int) int {
	p := count(r.setting("priority").words, "priority", 100)
	if p == 255 { // the address owner ignores weights
		return p
	}
	for _, t := range r.trackers() {
		p += t.bonus
	}
	return min(max(p+change, 1), 254)
}

// weights checks that a failed tracker lowers the priority below that of another host: otherwise the virtual IP stays.
func (r router) weights(peers []router) (out Findings) {
	if _, grouped := r.group(); grouped || has(words(r.block), "nopreempt") { // groups ignore weights; nopreempt is reported elsewhere
		return nil
	}
	best := 0
	for _, p := range peers {
		if !has(words(p.block), "nopreempt") {
			best = max(best, p.priority(0))
		}
	}
	failed := func(t tracker) int { return r.priority(-max(t.weight, -t.weight)) }
	moves := func(t tracker) bool { return t.weight == 0 || failed(t) < best }
	const fix = "remove the weight, so that a failure releases the virtual IP, or make it larger than the difference between the priorities"
	report := out.add
	if len(peers) == 0 || slices.ContainsFunc(r.trackers(), moves) {
		report = out.note
	}
	for _, t := range r.trackers() {
		switch {
		case moves(t):
		case len(peers) == 0:
			report(t.line, fmt.Sprintf("%s: weight %d moves the virtual IP only if another host has a priority above %d", t.name, t.weight,
				failed(t)), "pass the files of all hosts together to check that")
		case best == 0:
			report(t.line, t.name+" only lowers the priority when it fails, and the other hosts have nopreempt: the virtual IP stays here", fix)
		default:
			report(t.line, fmt.Sprintf("when %s fails, the priority goes from %d to %d, and no other host has more than %d: the virtual IP "+
				"stays here", t.name, r.priority(0), failed(t), best), fix)
		}
	}
	return out
}

// sharing returns the instances on other hosts that share a virtual IP with this one.
func (r router) sharing(others []router) []router {
	return lists.Where(others, func(o router) bool {
		return slices.ContainsFunc(virtual(o.statement), func(a string) bool { return slices.Contains(virtual(r.statement), a) })
	})
}

// agreement checks the settings without which hosts discard each other's advertisements.
func (r router) agreement(peers []router) (out Findings) {
	for _, p := range peers {
		for _, name := range []string{"virtual_router_id", "auth_pass"} {
			mine, line := r.shared(name)
			if theirs, _ := p.shared(name); mine != theirs && !filledIn(mine+theirs) {
				out.add(line, name+" differs from that in "+p.file+": both hosts claim the virtual IP", "use the same value on all hosts")
			}
		}
	}
	return out
}

// shared returns the value of a setting as it appears in advertisements, and its line.
func (r router) shared(name string) (value string, line int) {
	s, there := last(nested(r.block), name)
	if !there || name == "auth_pass" && version3(r.top, r.statement) {
		return "", r.line
	}
	if n, err := strconv.Atoi(s.arg(1)); err == nil && name != "auth_pass" {
		return strconv.Itoa(n), s.line
	}
	return s.arg(1)[:min(8, len(s.arg(1)))], s.line // keepalived truncates a password
}

// version3 reports whether an instance uses VRRP version 3, as every one with IPv6 addresses does.
func version3(top []statement, in statement) bool {
	globals, _ := last(top, "global_defs")
	version, _ := last(append(slices.Clone(globals.block), in.block...), "vrrp_version")
	own, _ := last(in.block, "version")
	return version.arg(1) == "3" && own.arg(1) != "2" || own.arg(1) == "3" || strings.Contains(strings.Join(virtual(in), ""), ":")
}
