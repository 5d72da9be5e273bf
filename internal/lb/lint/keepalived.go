package lint

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// keepalived checks the VRRP instances (keepalived.conf(5), RFC 9568).
func keepalived(text []byte, missing []string, others []router) (Findings, error) {
	top, err := readerOf("keepalived", text).statements(0)
	if err != nil {
		return nil, err
	}
	top = onAnyHost(top)
	var out Findings
	instances := all(top, "vrrp_instance")
	if len(instances) == 0 {
		out.add(0, "no vrrp_instance, so there is no virtual IP", otherFile(missing))
	}
	taken := map[string]statement{} // instances by interface and VRID
	var addresses []string
	for _, in := range instances {
		id, there := last(in.block, "virtual_router_id")
		card, _ := last(in.block, "interface")
		if !there {
			out.add(in.line, in.arg(1)+" has no virtual_router_id: keepalived ignores it",
				"set virtual_router_id to a number from 1 to 255 that is unique on the network")
		}
		ipv6 := strings.Contains(cmp.Or(virtual(in)...), ":") // each IP family has its own VRIDs
		key := fmt.Sprintln(card.arg(1), id.arg(1), ipv6)
		if other, twice := taken[key]; there && twice {
			out.add(id.line,
				fmt.Sprintf("virtual_router_id %s is also used by %s on the same network: they will mistake each other's advertisements for their "+
					"own", id.arg(1),
					other.arg(1)),
				"give each instance a unique number")
		}
		taken[key] = in
		addresses = append(addresses, virtual(in)...)
		r := router{statement: in, top: top}
		out = slices.Concat(out, keepalivedInstance(top, in), r.weights(r.sharing(others)), r.agreement(r.sharing(others)))
	}
	for _, script := range all(top, "vrrp_script") {
		out = append(out, keepalivedScript(script, addresses)...)
	}
	return out, nil
}

// onAnyHost strips the @ prefixes that restrict lines to one host or --config-id.
func onAnyHost(list []statement) []statement {
	for i, s := range list {
		if strings.HasPrefix(s.name(), "@") && len(s.words) > 1 {
			list[i].words, list[i].at = s.words[1:], s.at[1:]
		}
		onAnyHost(s.block)
	}
	return list
}

// virtual returns an instance's virtual IPs, without their prefix lengths.
func virtual(in statement) (out []string) {
	for _, name := range []string{"virtual_ipaddress", "virtual_ipaddress_excluded"} {
		for _, list := range all(in.block, name) {
			for _, a := range list.block {
				address, _, _ := strings.Cut(a.name(), "/")
				out = append(out, address)
			}
		}
	}
	return out
}

func keepalivedInstance(top []statement, in statement) (out Findings) {
	tracked := false
	group, _ := router{statement: in, top: top}.group()
	for _, name := range []string{"track_script", "track_process", "track_file"} {
		for _, track := range all(slices.Concat(in.block, group.block), name) {
			for _, t := range track.block {
				tracked = true
				if name == "track_script" && !slices.ContainsFunc(all(top, "vrrp_script"), func(s statement) bool { return s.arg(1) == t.name() }) {
					out.add(t.line, "there is no vrrp_script "+t.name()+": the virtual IP does not depend on it",
						"define it, or correct its name")
				}
				if weight, weighs := weightOf(top, name, t); weighs && has(words(in.block), "nopreempt") {
					out.add(weight.line, t.name()+" only lowers the priority when it fails, and with nopreempt the virtual IP stays here anyway",
						"remove the weight: the instance then releases the virtual IP")
				}
			}
		}
	}
	if !tracked {
		out.add(in.line, in.arg(1)+": nothing is tracked, so the virtual IP stays here when the load balancer fails",
			"add a vrrp_script that requests /readyz from the local load balancer, and list it in track_script")
	}
	if len(virtual(in)) == 0 {
		out.add(in.line, in.arg(1)+" has no virtual_ipaddress", "add the address with its prefix length")
	}
	if _, unicast := last(in.block, "unicast_peer"); !unicast {
		out.note(in.line,
			in.arg(1)+" uses multicast: where the network drops it (most clouds, many switches), both hosts claim the virtual IP",
			"set unicast_src_ip and unicast_peer")
	}
	if a, there := last(in.block, "advert_int"); there {
		if s, err := strconv.ParseFloat(a.arg(1), 64); err == nil && 3*s > noticeMost.Seconds() {
			out.add(a.line, fmt.Sprintf("advert_int %s: the virtual IP fails over %g s after its host is lost", a.arg(1), 3*s),
				"advert_int 1; with vrrp_version 3, 0.1")
		}
	}
	if auth, there := last(in.block, "authentication"); there && version3(top, in) {
		out.note(auth.line, "authentication is ignored with VRRP version 3",
			"remove it; restrict access with unicast_peer and a firewall")
	}
	return out
}

// weightOf returns the statement that sets a tracker's weight: where it is tracked, or else where it is defined. Without a weight, or
// with 0, a failure makes the instance release the virtual IP.
func weightOf(top []statement, by string, tracked statement) (at statement, weighs bool) {
	if w, there := after(tracked.words, "weight"); there {
		return tracked, w != "0"
	}
	for _, s := range all(top, "vrrp_"+strings.TrimPrefix(by, "track_")) {
		if w, there := last(s.block, "weight"); there && s.arg(1) == tracked.name() {
			return w, w.arg(1) != "0"
		}
	}
	return tracked, false
}

// words returns the first word of each statement.
func words(list []statement) (out []string) {
	for _, s := range list {
		out = append(out, s.name())
	}
	return out
}

func keepalivedScript(s statement, virtual []string) (out Findings) {
	command, _ := last(s.block, "script")
	for _, a := range virtual {
		if mentions(strings.Join(command.words, " "), a) {
			out.add(command.line,
				"the check uses the virtual IP "+a+": on a backup host it tests the other host's load balancer",
				"check this host's load balancer on 127.0.0.1")
		}
	}
	if command.arg(1) == "" {
		out.add(s.line, "vrrp_script "+s.arg(1)+" has no script", "add script with the command's full path")
	}
	interval, fall := 1.0, 1
	line := s.line
	if i, there := last(s.block, "interval"); there {
		if s, err := strconv.ParseFloat(i.arg(1), 64); err == nil {
			interval, line = s, i.line
		}
	}
	if f, there := last(s.block, "fall"); there {
		if n, err := strconv.Atoi(f.arg(1)); err == nil {
			fall = n
		}
	}
	if t := interval * float64(fall); t > noticeMost.Seconds() {
		out.add(line,
			fmt.Sprintf("the virtual IP stays on a failed load balancer for %g s (interval %g, fall %d)", t, interval, fall),
			"interval 1, fall 2")
	}
	return out
}

// mentions reports whether text contains an address, other than as part of a longer one.
func mentions(text, address string) bool {
	belongs := "0123456789."
	if strings.Contains(address, ":") {
		belongs = "0123456789abcdefABCDEF:"
	}
	for {
		before, rest, found := strings.Cut(text, address)
		if !found || address == "" {
			return false
		}
		if strings.TrimRight(before, belongs) == before && strings.TrimLeft(rest, belongs) == rest {
			return true
		}
		text = rest
	}
}
