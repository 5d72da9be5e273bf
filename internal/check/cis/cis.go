package cis

import (
	"cmp"
	"context"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
)

// Benchmark names the benchmark that the checks' numbers and titles come from
// (https://github.com/aquasecurity/kube-bench/tree/main/cfg/cis-1.12).
const Benchmark = "cis-1.12"

// Result is the result of a check, on one host or on all.
type Result string

// The results, most severe first.
const (
	Fail          Result = "fail"
	Review        Result = "review" // needs manual review
	Pass          Result = "pass"
	NotApplicable Result = "not applicable"
)

var gravest = []Result{Fail, Review, Pass, NotApplicable}

// Target is a host to check, with its roles.
type Target struct {
	ID    model.HostID
	Host  host.Host
	Roles model.Role
}

// Report holds the results of all checks on all hosts.
type Report struct {
	Benchmark string       `json:"benchmark"`
	Counts    Counts       `json:"counts"`
	Hosts     []HostStatus `json:"hosts"`
	Checks    []Outcome    `json:"checks"`
}

// Counts holds the number of checks with each result.
type Counts struct {
	Pass          int `json:"pass"`
	Fail          int `json:"fail"`          // failed automated checks
	ManualFail    int `json:"manualFail"`    // failed manual checks
	Review        int `json:"review"`        // checks that need manual review
	NotApplicable int `json:"notApplicable"` // checks with nothing to evaluate
}

// HostStatus records whether a host could be inspected.
type HostStatus struct {
	Host    model.HostID `json:"host"`
	Reached bool         `json:"reached"`
	Why     string       `json:"why,omitempty"` // why it could not
}

// Outcome is the result of one check on all hosts that it applies to.
type Outcome struct {
	ID        string   `json:"id"`
	Title     string   `json:"title"`
	Automated bool     `json:"automated"`
	Result    Result   `json:"result"` // the most severe result on any host
	On        []OnHost `json:"on"`
	Fix       string   `json:"fix,omitempty"` // how to fix a failure
}

// OnHost is the result of a check on one host, with the evidence.
type OnHost struct {
	Host   model.HostID `json:"host"`
	Result Result       `json:"result"`
	Seen   string       `json:"seen"`
}

// Passed reports whether every host was inspected and no automated check failed.
func (r Report) Passed() bool {
	return r.Counts.Fail == 0 && !slices.ContainsFunc(r.Hosts, func(a HostStatus) bool { return !a.Reached })
}

// Run inspects all hosts concurrently and evaluates the checks. A host that could not be inspected is listed in the report, but left out
// of the checks.
func Run(ctx context.Context, at layout.Layout, targets []Target) Report {
	r := Report{Benchmark: Benchmark, Hosts: make([]HostStatus, len(targets))}
	looks := make([]*seen, len(targets))
	host.Each(targets, func(i int, t Target) {
		s, err := look(ctx, t.Host, at)
		r.Hosts[i] = HostStatus{Host: t.ID, Reached: err == nil}
		if err != nil {
			r.Hosts[i].Why = err.Error()
			return
		}
		looks[i] = s
	})
	for _, c := range checks {
		o := Outcome{ID: c.id, Title: c.title, Automated: !c.manual, Result: NotApplicable, On: []OnHost{}}
		for i, t := range targets {
			if looks[i] == nil || !c.on(t.Roles) {
				continue
			}
			result, what := c.judge(looks[i])
			o.On = append(o.On, OnHost{t.ID, result, what})
			o.Result = slices.MinFunc([]Result{o.Result, result}, func(a, b Result) int {
				return cmp.Compare(slices.Index(gravest, a), slices.Index(gravest, b))
			})
		}
		if o.Result == Fail || o.Result == Review {
			o.Fix = c.fix
		}
		r.Counts.add(o)
		r.Checks = append(r.Checks, o)
	}
	return r
}

func (n *Counts) add(o Outcome) {
	switch {
	case o.Result == Pass:
		n.Pass++
	case o.Result == Fail && o.Automated:
		n.Fail++
	case o.Result == Fail:
		n.ManualFail++
	case o.Result == Review:
		n.Review++
	default:
		n.NotApplicable++
	}
}
