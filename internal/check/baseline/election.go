package baseline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// elected are the components of which only the leader acts. The test Deployment says nothing about their standbys.
var elected = []model.Component{model.ControllerManager, model.Scheduler}

// retryTime is enough for a standby to read its Lease again, with the default retry period and the most jitter.
const retryTime = 5 * time.Second

// clientCATime is client-go's longest back-off. A scheduler that has started while its API server was down denies every client until
// it retries and loads the client CA, and cannot lead until then either.
const clientCATime = time.Minute

func electionName(component model.Component) string { return path.Join("election", component.String()) }

// electionProbes check that the controller managers and schedulers of the stage lead, or could take over. The engine starts those that
// are not running.
func (c *Checker) electionProbes(ctx context.Context, ob *observe.Observation, b *Baseline, before bool) (all []probe) {
	if c.candidates == nil {
		c.candidates = map[string]*candidate{}
	}

	for _, id := range lists.Without(b.Hosts, b.Leaving) {
		for _, component := range lists.Where(elected, ob.Have.At(id).Runs) {
			p := probe{name: electionName(component), host: id, announces: true}
			if c.candidates[p.key()] == nil {
				c.candidates[p.key()] = &candidate{}
			}
			known := c.candidates[p.key()]

			p.run = func() (results, error) { return c.tryElection(ctx, ob, id, component, known, before) }
			all = append(all, p)
		}
	}
	return all
}

func (c *Checker) tryElection(ctx context.Context, ob *observe.Observation, id model.HostID, component model.Component,
	known *candidate, before bool) (results, error) {
	keys := ob.ForQueries()
	if keys == nil {
		return nil, errors.New("the cluster's keys could not be read")
	}
	admin, err := pki.AdminTLS(*keys, "quorate", "")
	if err != nil {
		return nil, err
	}

	client := metricsClient(c.host(ob, id), admin)
	defer client.CloseIdleConnections()
	address := net.JoinHostPort(layout.Loopback, ob.Goal.Layout.Ports(component)[0])

	read := func() (metrics, error) { return readMetrics(ctx, client, address) }
	return c.judgeElection(ctx, id, component, known, before, read), nil
}

func (c *Checker) judgeElection(ctx context.Context, id model.HostID, component model.Component, known *candidate, before bool,
	read func() (metrics, error)) results {
	problem, err := known.check(ctx, read)
	inconclusive := err != nil || (problem != "" && !known.failing)
	switch {
	case before && inconclusive: // many hand-written units serve no metrics, or elect no leader
		return nil
	case errors.Is(err, errNotAuthorized) && time.Since(known.deniedSince) < min(clientCATime, c.Timeout/2):
		problem = "it denies access to its metrics; it may not have reached the API server yet"
	case errors.Is(err, errNotAuthorized): // it may trust other clients than the API server does
		if !known.unreadable {
			c.Engine.Say("warning: %s: could not check whether %s could lead: access to its metrics is now denied", id, component)
		}
		known.unreadable = true
		return nil
	case err != nil:
		problem = "its metrics could not be read: " + err.Error()
	}
	return results{electionName(component): problem}
}

// candidate is what earlier checks have seen of one controller manager or scheduler.
type candidate struct {
	last        metrics
	failing     bool
	deniedSince time.Time // the first denial since its metrics were last read
	unreadable  bool      // the operator has been told
}

// check returns why a process could not become the leader, or "". Apart from renewing watches, a standby only reads its Lease. So if
// any of its reads have failed since the last check, the next ones tell whether that is over.
func (c *candidate) check(ctx context.Context, read func() (metrics, error)) (problem string, _ error) {
	first, err := c.sample(read)
	if err != nil {
		return "", err
	}
	if first.started != c.last.started {
		*c = candidate{}
	}

	switch {
	case first.leads:
		return "", nil
	case !first.competes:
		return "it has not joined the leader election", nil
	case !c.failing && maps.Equal(first.failedReads, c.last.failedReads):
		return "", nil
	}

	for end := time.Now().Add(retryTime); time.Now().Before(end) && wait.Sleep(ctx, 300*time.Millisecond); {
		now, err := c.sample(read)
		if err != nil {
			return "", err
		}
		c.last = now

		if code, failed := newFailure(first, now); failed && !now.leads {
			c.failing = true
			return fmt.Sprintf("it is not the leader, and its requests to the API server fail (%s)", code), nil
		}
		if now.reads > first.reads && !c.failing { // after a failure, one success may be only a renewed watch
			break
		}
	}
	c.failing = false
	return "", ctx.Err()
}

// sample reads the metrics, and notes since when access to them has been denied.
func (c *candidate) sample(read func() (metrics, error)) (metrics, error) {
	m, err := read()
	switch {
	case err == nil:
		c.deniedSince = time.Time{}
	case errors.Is(err, errNotAuthorized) && c.deniedSince.IsZero():
		c.deniedSince = time.Now()
	}
	return m, err
}

// newFailure describes how a read has failed between two samples.
func newFailure(before, after metrics) (string, bool) {
	codes := slices.Sorted(maps.Keys(after.failedReads))
	code, found := lists.Find(codes, func(code string) bool { return after.failedReads[code] > before.failedReads[code] })
	if code == noResponse {
		return "no response", found
	}
	return "HTTP status " + code, found
}
