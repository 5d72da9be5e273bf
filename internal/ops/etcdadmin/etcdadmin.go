package etcdadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// Guard performs maintenance on one cluster's etcd.
type Guard struct {
	Hosts map[model.HostID]host.Host
	Seen  *observe.Observation
	// Say reports what was done. Step, if set, is called for each action on a host; it calls do, and may wrap its error.
	Say  func(format string, args ...any)
	Step func(id model.HostID, kind, title string, do func() error) error
	// API, if set, returns a client for an API server that is serving.
	API func(context.Context, *observe.Observation) (*kubeapi.Client, error)

	clients map[model.HostID]*etcd.Client
}

// Refused is an error that explains why nothing was changed, and what to do next.
type Refused = etcd.RefusedError

func refused(why, next string) error { return Refused{Why: why, Next: next} }

// Close closes the connections to etcd, but not those to the hosts.
func (g *Guard) Close() {
	for _, c := range g.clients {
		_ = c.Close()
	}
}

// noKeys returns the reason why the cluster's keys cannot be used, or nil.
func (g *Guard) noKeys() error {
	switch {
	case g.Seen.Have.Conflict != "":
		return errors.New(g.Seen.Have.Conflict)
	case g.Seen.Shared == nil:
		return errors.New("no reachable control plane node holds the cluster's keys")
	}
	return nil
}

func (g *Guard) client(ctx context.Context, id model.HostID) (*etcd.Client, error) {
	if c, ok := g.clients[id]; ok {
		return c, nil
	}
	from, err := g.Seen.Through(id)
	if err != nil {
		return nil, err
	}
	h, ok := g.Hosts[from]
	if !ok {
		return nil, fmt.Errorf("%s is not connected", id)
	}
	if err := g.noKeys(); err != nil {
		return nil, err
	}
	tls, err := pki.EtcdTLS(*g.Seen.Shared, time.Now())
	if err != nil {
		return nil, err
	}
	if g.Seen.Goal.Layout.Etcd.Clients.Plain {
		tls = nil
	}
	c, err := etcd.Connect(ctx, h, tls, g.Seen.Facts[id].EtcdAddress(g.Seen.Goal.Layout))
	if err != nil {
		return nil, err
	}
	if g.clients == nil {
		g.clients = map[model.HostID]*etcd.Client{}
	}
	g.clients[id] = c
	return c, nil
}

func (g *Guard) step(id model.HostID, kind, title string, do func() error) error {
	if g.Step == nil {
		return do()
	}
	return g.Step(id, kind, title, do)
}

// healthy reports whether a host's member is serving.
func (g *Guard) healthy(id model.HostID) bool {
	h := g.Seen.Have.Hosts[id]
	return h.Up() && h.Etcd.Healthy.Is(true)
}

// voters returns the hosts with voting members, and those that are down.
func (g *Guard) voters() (all, down []model.HostID) {
	for id, m := range g.Seen.Etcd.Members {
		if m.Learner {
			continue
		}
		all = append(all, id)
		if !g.healthy(id) {
			down = append(down, id)
		}
	}
	slices.Sort(all)
	slices.Sort(down)
	return all, down
}

// requireIdentity refuses any change while the cluster's identity or membership is uncertain.
func (g *Guard) requireIdentity() error {
	switch {
	case g.Seen.Have.Conflict != "":
		return refused(g.Seen.Have.Conflict, "")
	case g.Seen.Have.CAsCreated.Is(false):
		return refused("there is no cluster on these hosts yet", "quorate apply")
	case g.Seen.Etcd.Err != nil:
		return fmt.Errorf("etcd's members are unknown: %w; run quorate etcd status for details%s", g.Seen.Etcd.Err, g.queryFailures())
	}
	return nil
}

// queryFailures returns why hosts could not be reached, one line each.
func (g *Guard) queryFailures() string {
	s := ""
	for _, id := range g.Seen.IDs() {
		if f := g.Seen.Facts[id]; f.Err != nil {
			s += "\n  " + string(id) + ": " + host.Reason(f.Err, string(id))
		}
	}
	return s
}

func mib(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }
