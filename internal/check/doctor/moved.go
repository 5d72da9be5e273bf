package doctor

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/collect"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// mostCandidates is the maximum number of addresses at which an unresponsive host is searched for.
const mostCandidates = 16

// locate searches for unresponsive hosts among the API servers' clients, because a node that has a new address still connects to them.
func (s *Seen) locate(ctx context.Context, hosts map[model.HostID]host.Host) {
	missing := lists.Where(s.Goal.IDs(), func(id model.HostID) bool { return s.Have.Hosts[id].Unresponsive })
	if len(missing) == 0 || s.Shared == nil {
		return
	}
	type candidate struct {
		through model.HostID
		address string
	}
	var all []candidate
	for _, id := range s.LoggedIn() {
		for _, peer := range strings.Fields(s.hosts[id].Text("api-clients")) {
			address, _, _ := net.SplitHostPort(peer)
			address = strings.TrimPrefix(address, "::ffff:")
			known := slices.ContainsFunc(s.IDs(), func(id model.HostID) bool { return s.Facts[id].Has(address) })
			if !known && s.couldBeHost(address) && !slices.ContainsFunc(all, func(c candidate) bool { return c.address == address }) {
				all = append(all, candidate{id, address})
			}
		}
	}
	var mu sync.Mutex
	s.located = map[model.HostID]string{}
	host.Each(all[:min(len(all), mostCandidates)], func(_ int, c candidate) {
		// A host that is not found remains unresponsive, which is reported anyway.
		if id, _ := collect.HostAt(ctx, hosts[c.through], s.Observation, *s.Shared, c.address, missing...); id != "" {
			mu.Lock()
			defer mu.Unlock()
			s.located[id] = c.address
		}
	})
}

// couldBeHost reports whether an address is neither link-local, nor the virtual IP, nor that of a pod or a Service.
func (s *Seen) couldBeHost(address string) bool {
	of := s.Goal.File.Spec
	a, err := netip.ParseAddr(address)
	return err == nil && a.IsGlobalUnicast() && address != of.VIPAddress() &&
		!slices.ContainsFunc(spec.Ranges(of.Network.PodCIDR+","+of.Network.ServiceCIDR), func(p netip.Prefix) bool { return p.Contains(a) })
}

// moves reports the hosts whose addresses have changed, with the edit that the file needs.
func (s *Seen) moves(found record) {
	for _, id := range s.Goal.IDs() {
		f, address := s.Facts[id], s.Goal.Hosts[id].Node.Address
		switch other, move := observe.OtherHost(s.Goal, id, f), s.Have.Hosts[id].Move; {
		case s.located[id] != "" && s.located[id] != address:
			found.manual(id, s.edit(id, s.located[id]), "it does not respond at its address in the file, but runs at %s", s.located[id])
		case f.Err != nil || address == "":
		case other != "":
			found.manual(other, s.edit(other, address), "it has the address %s, which the file gives to %s", address, id)
		case !f.Has(address):
			has := lists.Where(inspect.SameFamily(f.Addresses, address), s.couldBeHost)
			fix := "configure that address on the host"
			if len(has) > 0 {
				fix = s.edit(id, strings.Join(has, " or "))
			}
			found.manual(id, fix, "it does not have the address %s", address)
		case !move.Active():
		case move.Begun || move.Gone:
			found.byApply(id, runApply+"; afterwards `quorate doctor refs --gone "+model.Join(move.From.List(), ",")+
				"` lists what still has the previous address", "its move from %s to %s is not finished", move.From, address)
		case !move.From.Has(s.API.Nodes[id].Address): // otherwise the check of node addresses reports it
			found.manual(id, applyAddress(address), "it is configured for the address %s, but the cluster file says %s", move.From, address)
		}
	}
}

// applyAddress is the fix for a host that has its address from the file, but uses another. Either may have been edited by mistake.
func applyAddress(address string) string {
	return "if " + address + " is the right address, " + runApply + "; or correct the file"
}

// edit describes how to give a host another address in the file.
func (s *Seen) edit(id model.HostID, address string) string {
	h, _ := s.Goal.File.Host(string(id))
	key := "address"
	if h.Internal() != h.Address {
		key = "internalAddress"
	}
	return fmt.Sprintf("in the file, change %s's %s from %s to %s, and run `quorate apply`", id, key, h.Internal(), address)
}
