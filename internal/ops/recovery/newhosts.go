package recovery

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// Origin is a backup's information about the cluster that its snapshot came from.
type Origin struct {
	EtcdClusters []string // IDs, in hexadecimal
	Addresses    []string // of its etcd members and control plane nodes
	Revision     int64    // the highest known revision, which may be later than the snapshot
	Kubernetes   string   // its version at the restored moment; used if the data does not show it
}

func (r Request) noKeys() string {
	const none = "no reachable control plane node holds the cluster's keys"
	if r.noBackup == nil {
		return none
	}
	return fmt.Sprintf("%s, and %v. Name the archive that `quorate etcd snapshot save --with-keys` wrote with --keys, or bring back a "+
		"control plane node: a snapshot cannot be restored without its keys", none, r.noBackup)
}

// isNew reports whether a reachable host should run etcd or an API server but has neither installed.
func isNew(ob *observe.Observation, id model.HostID) bool {
	h := ob.Have.Hosts[id]
	return h.Up() && (h.Roles.Has(model.ControlPlane) || h.Roles.Has(model.EtcdHost)) && h.Components[model.Etcd].Disk.Is("") &&
		h.Components[model.APIServer].Disk.Is("")
}

// byPreference returns the hosts that may receive a snapshot, with new hosts last.
func (s Survey) byPreference() []model.HostID {
	ids := slices.Clone(s.ob.Have.Critical())
	slices.SortStableFunc(ids, func(a, b model.HostID) int { return model.Ordinal(isNew(s.ob, a)) - model.Ordinal(isNew(s.ob, b)) })
	return ids
}

// newHosts returns etcd.Recovery.NewHosts for a recovery on the host at. The new hosts of an unfinished restore still count as new,
// because their Nodes are not in any snapshot.
func (s Survey) newHosts(at model.HostID) (names []string) {
	begun, _ := s.ob.Recorded(at)
	if _, keys := precond.Anyone(s.ob.Have, precond.HoldsKeys); keys && !isNew(s.ob, at) && len(begun.NewHosts) == 0 {
		return nil
	}
	for _, id := range s.ob.Have.Critical() {
		if isNew(s.ob, id) || slices.Contains(begun.NewHosts, string(id)) {
			names = append(names, string(id))
		}
	}
	return names
}

// complete checks that a snapshot, the keys and the hosts belong together, and adds what a restore onto new hosts needs.
func (r Request) complete(ctx context.Context, found Survey, do *goal.Recovery, from *Source) error {
	ob := found.ob
	do.NewHosts = found.newHosts(do.At)
	if err := found.sameCluster(*do); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	old, err := readContents(from.file.Plain, ob)
	if old.mismatch != nil && !r.AcceptKeyMismatch {
		err = fmt.Errorf("%w. Use the keys that were saved with it, or later ones. If you are sure that it is this cluster's "+
			"snapshot, --accept-key-mismatch restores it all the same", old.mismatch)
	}
	if err == nil {
		old.version = cmp.Or(found.dataVersion(old), r.Origin.Kubernetes)
		from.warnings, err = found.checkVersion(old.version)
	}
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrRefused, from.given, err)
	}
	from.time, from.warnings = old.time, append(from.warnings, old.warnings()...)
	found.comparePods(ctx, old, from)
	do.Supersedes = lists.Set(append(do.Supersedes, r.Origin.EtcdClusters...))
	highest := max(found.newest(), r.Origin.Revision, from.is.Revision)
	if len(do.NewHosts) > 0 {
		// No host knows the last revision, and earlier restores may have bumped it too. The current time in microseconds exceeds all of
		// those, and is still exact as a JSON number.
		highest = max(highest, time.Now().UnixMicro())
		do.Supersedes = lists.Add(do.Supersedes, etcd.LostCluster)
		lost := lists.Where(slices.Concat(r.Origin.Addresses, old.addresses), func(address string) bool {
			ip := net.ParseIP(address) // firewall rules accept only IP addresses
			return ip != nil && !ip.IsLoopback() && !slices.Contains(ob.Facts[do.At].Addresses, address)
		})
		do.Outside = lists.Set(append(do.Outside, lost...))
		if err := found.stillServing(ctx, do.Outside); err != nil {
			return err
		}
		do.Others = ob.HostsAt(ob.Goal, do.Outside)
		notes, err := found.checkFiles(ctx, do, old)
		if err != nil {
			return err
		}
		from.notes = slices.Concat(from.notes, found.lostHosts(old), notes)
	} else {
		do.Moved = found.movedSince(old)
	}
	do.Bump += highest - max(found.newest(), from.is.Revision)
	return nil
}

// movedSince returns etcd.Recovery.Moved: the addresses that control plane nodes have in a snapshot, and that no host has now.
func (s Survey) movedSince(old contents) map[string]string {
	moved := map[string]string{}
	for _, n := range old.controlPlanes {
		id := model.HostID(n.Name)
		inUse := slices.ContainsFunc(s.ob.Goal.IDs(), func(other model.HostID) bool {
			return s.ob.Goal.Hosts[other].Node.Address == n.Address || slices.Contains(s.ob.Facts[other].Addresses, n.Address)
		})
		// A kubelet may report any of its host's addresses, so those must be known.
		if h := s.ob.Have.Hosts[id]; n.Address != "" && !inUse && h.Up() && h.Roles.Has(model.ControlPlane) {
			moved[n.Name] = n.Address
		}
	}
	return moved
}

// sameCluster refuses a restore onto new hosts with keys that the surviving nodes do not trust.
func (s Survey) sameCluster(do goal.Recovery) error {
	if len(do.NewHosts) == 0 {
		return nil
	}
	have := s.ob.Have
	if others := lists.Where(have.IDs(), func(id model.HostID) bool { return have.Hosts[id].Keys.Is(model.OtherKeys) }); len(others) > 0 {
		return fmt.Errorf("the keys belong to another cluster than %s: the CA certificates differ. Use the snapshot and keys of that cluster "+
			"(after a CA rotation, name keys that were saved since with %s), or remove those hosts from the file",
			model.Join(others, ", "), s.keysFlag())
	}
	return nil
}

// stillServing refuses to take surviving workers away from an API server that is running at an address outside the file.
func (s Survey) stillServing(ctx context.Context, addresses []string) error {
	worker, found := lists.Find(s.ob.Have.IDs(), func(id model.HostID) bool {
		h := s.ob.Have.Hosts[id] // an adopted worker may have no marker file
		return slices.Contains(s.ob.Have.JoinedWorkers, id) || h.Roles == model.Worker && h.Runs(model.Kubelet)
	})
	if !found {
		return nil
	}
	config := &tls.Config{ServerName: "kubernetes", RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(s.ob.Shared.CA.Cert)
	ctx, cancel := limits.With(ctx, limits.Brief)
	defer cancel()
	errs := make([]error, len(addresses))
	host.Each(addresses, func(i int, address string) {
		if _, known := s.ob.Facts[s.ob.HostAt(address)]; known {
			return
		}
		conn, err := s.hosts[worker].Dial(ctx, "tcp", net.JoinHostPort(address, s.ob.Goal.Layout.APIServer.Port))
		if err != nil {
			return
		}
		defer conn.Close()
		if tls.Client(conn, config).HandshakeContext(ctx) == nil {
			errs[i] = fmt.Errorf("%w: %s still reaches an API server of this cluster at %s, which is not in the file. Put that host back in "+
				"the file, or power it off", ErrRefused, worker, address)
		}
	})
	return cmp.Or(errs...)
}

// lostHosts describes the hosts that a restore onto new hosts drops, or cannot point at the new control plane.
func (s Survey) lostHosts(old contents) (notes []string) {
	have := s.ob.Have
	if gone := lists.Where(old.departed, func(id model.HostID) bool { return !have.Hosts[id].Up() }); len(gone) > 0 {
		notes = append(notes, fmt.Sprintf("The hosts that are in the snapshot but not in the file (%s): their Nodes are deleted, "+
			"without a drain.", model.Join(gone, ", ")))
	}
	away := lists.Where(have.IDs(), func(id model.HostID) bool {
		h := have.Hosts[id]
		return h.Roles == model.Worker && (!h.Up() || h.LeftOut != "")
	})
	if len(away) > 0 {
		notes = append(notes, fmt.Sprintf("The pods on %s, which this restore has to leave out: nodes that do not reach the new control "+
			"plane have their pods evicted.", model.Join(away, ", ")))
	}
	return notes
}
