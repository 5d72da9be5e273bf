// Package health finds what Kubernetes itself reports as wrong with its controllers, kube-proxy and the cluster's services, whatever the
// cause. status and doctor both use it.
package health

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/plain"
)

// The checks that findings are reported under.
const (
	LeaderCheck      = "leader"
	ControllerCheck  = "controller"
	ServiceCheck     = "cluster-service"
	DNSCheck         = "dns"
	PodCreationCheck = "pod-creation"
	APIServiceCheck  = "api-service"
	ProxyCheck       = "kube-proxy"
)

// startTime is how long a pod or an aggregated API may be unavailable without an error before that counts as a failure.
const startTime = 30 * time.Second

// Report is the health of a cluster's controllers and workloads.
type Report struct {
	Problems []finding.Finding
	// Notes are about users' applications, and about services that are starting or still have a replica. They change no exit code.
	Notes   []string
	Unknown []string // what could not be queried
	// OrphanedRules are the nodes that have kube-proxy's rules, but no kube-proxy. It may be restarting, or have been replaced.
	OrphanedRules []model.HostID
	// ApplicationsLackPods means that a workload other than a cluster service has fewer ready pods than it should.
	ApplicationsLackPods bool
}

// Query changes nothing. It waits a few seconds if a component seems to be idle, to be sure of that. pods must include those without a
// node. If get is nil, it queries only the hosts.
func Query(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, get kubeapi.Getter, pods kubeapi.PodList,
	now time.Time) Report {
	type query struct {
		what string
		run  func(*checker, context.Context) error
	}
	queries := []query{
		{"the controllers' Leases", (*checker).leaders},
		{"controllers", (*checker).controllers},
		{"pending pods", (*checker).pendingPods},
		{"workloads", (*checker).workloads},
		{"APIServices", (*checker).apiServices},
	}
	if get == nil {
		queries = nil
	}
	if hosts != nil {
		queries = append(queries, query{"kube-proxy", (*checker).kubeProxies})
	}

	parts := make([]checker, len(queries))
	host.Each(queries, func(i int, q query) {
		parts[i] = checker{ob: ob, hosts: hosts, get: get, pods: pods, now: now}
		if err := q.run(&parts[i], ctx); err != nil {
			parts[i].Unknown = []string{fmt.Sprintf("%s could not be checked: %v", q.what, err)}
		}
	})

	var all Report
	for _, part := range parts {
		all.Problems = append(all.Problems, part.Problems...)
		all.Notes = append(all.Notes, part.Notes...)
		all.Unknown = append(all.Unknown, part.Unknown...)
		all.OrphanedRules = append(all.OrphanedRules, part.OrphanedRules...)
		all.ApplicationsLackPods = all.ApplicationsLackPods || part.ApplicationsLackPods
	}
	return all
}

// APIHasJustStarted reports whether an API server or an etcd member has started so recently that its clients may still be backing off.
func APIHasJustStarted(ob *observe.Observation) bool {
	const recoveryTime = 45 * time.Second
	return slices.ContainsFunc(ob.LoggedIn(), func(id model.HostID) bool {
		api, etcd := ob.Facts[id].Services[model.APIServer], ob.Facts[id].Services[model.Etcd]
		return (api.Up && api.Since < recoveryTime) || (etcd.Up && etcd.Since < recoveryTime)
	})
}

// checker runs one query, and collects its results.
type checker struct {
	Report
	ob    *observe.Observation
	hosts map[model.HostID]host.Host
	get   kubeapi.Getter
	pods  kubeapi.PodList
	now   time.Time
}

func (c *checker) problem(f finding.Finding) {
	f.Level = finding.Error
	f.Problem = plain.Line(f.Problem)
	c.Problems = append(c.Problems, f)
}

func (c *checker) note(format string, args ...any) {
	c.Notes = append(c.Notes, plain.Line(fmt.Sprintf(format, args...)))
}

// age returns the time since a timestamp of the API server.
func (c *checker) age(of time.Time) time.Duration {
	now := c.now
	if serving := c.ob.Have.Serving(); len(serving) > 0 {
		now = now.Add(c.ob.Facts[serving[0]].Offset)
	}
	return now.Sub(of)
}

// condition has the fields that the conditions of all kinds share.
type condition struct {
	Type, Status, Reason, Message string
	LastTransitionTime            time.Time
}
