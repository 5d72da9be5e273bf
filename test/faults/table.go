package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/test/benchlab"
)

// The routes to the API, and the drill's probes on each. The drill itself probes the endpoint, from the worker.
const (
	endpoint, controlPlaneLB, workerLB, direct, pods = "endpoint", "control plane node's LB", "worker's LB", "direct", "pods"

	newConnections       = "new connections: reads"
	reads, writes, watch = "open connections: reads", "open connections: writes", "open connections: watch"

	// The clients in the pod that use client-go.
	controller, watchReset, requestReset = "controller", "idle watch: until reset", "waiting request: until reset"
)

var lbPaths = []string{controlPlaneLB, workerLB}

// group is the repeated trials of one fault, victim and kind.
type group []result

// groups sorts by fault and victim first, so that the kinds are adjacent.
func groups(results []result) (out []group) {
	for _, f := range faults {
		for _, victim := range []string{"follower", "leader", everyServer} {
			for _, k := range kinds {
				if g := lists.Where(results, func(r result) bool { return r.Fault == f.title && r.Victim == victim && r.Kind == k.name }); g != nil {
					out = append(out, g)
				}
			}
		}
	}
	return out
}

// drills returns the groups of all trials but planned restarts.
func drills(results []result) []group {
	return lists.Where(groups(results), func(g group) bool { return g[0].Victim != everyServer })
}

// totals are medians over a group's trials: of the sums of counts, and of the longest times.
type totals struct {
	failed, slow, longest, gap float64
	first                      string
}

func (g group) totals(client string, paths ...string) (t totals) {
	n := len(g)
	failed, slow, longest, gap := make([]float64, n), make([]float64, n), make([]float64, n), make([]float64, n)
	for i, trial := range g {
		for _, r := range trial.Rows {
			if r.Client == client && slices.Contains(paths, r.Path) {
				failed[i], slow[i] = failed[i]+float64(r.Failed), slow[i]+float64(r.Slow)
				longest[i], gap[i], t.first = max(longest[i], r.Longest), max(gap[i], r.Gap), cmp.Or(t.first, r.First)
			}
		}
	}
	return totals{benchlab.Median(failed), benchlab.Median(slow), benchlab.Median(longest), benchlab.Median(gap), t.first}
}

// summary has a line for each group, for the load balancers of a surviving control plane node and of the worker together.
func summary(results []result) string {
	var b strings.Builder
	b.WriteString("| fault | host | balancer | new: failed / over 1 s | reads: failed | gap, s | writes: failed | gap, s | watch: gap, s " +
		"| direct: reads' gap, s |\n|---|---|---|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, g := range drills(results) {
		n, r, w := g.totals(newConnections, lbPaths...), g.totals(reads, lbPaths...), g.totals(writes, lbPaths...)
		fmt.Fprintf(&b, "| %s | %s | %s | %.0f / %.0f | %.0f | %.1f | %.0f | %.1f | %.1f | %.1f |\n", g[0].Fault, g[0].Victim, g[0].Kind,
			n.failed, n.slow, r.failed, r.gap, w.failed, w.gap,
			g.totals(watch, lbPaths...).gap, g.totals(reads, direct).gap)
	}
	var notReady []string
	for _, r := range results {
		for _, n := range r.NotReady {
			notReady = append(notReady, fmt.Sprintf("%s, %s, %s: node %s was not Ready\n", r.Kind, r.Fault, r.Victim, n))
		}
	}
	return b.String() + strings.Join(lists.Set(notReady), "")
}

// podSummary has a line for each group, for the clients of the kubernetes Service. Times are the median and the worst of the trials.
func podSummary(results []result) string {
	var b strings.Builder
	b.WriteString("| fault | host | balancer | pods' new connections fail for, s | open connections: gap, s | idle watch reset after, s " +
		"| waiting request reset after, s | controller: failed requests | leadership kept |\n|---|---|---|--:|--:|--:|--:|--:|--:|\n")
	gap := func(r row) float64 { return r.Gap }
	for _, g := range groups(results) {
		var controllers, leading, requests, failed int
		for _, trial := range g {
			controllers, leading = controllers+trial.Controllers, leading+trial.Leading
			for _, r := range lists.Where(trial.Rows, func(r row) bool { return r.Client == controller }) {
				requests, failed = requests+r.Requests, failed+r.Failed
			}
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s | %s | %d of %d | %d of %d |\n", g[0].Fault, g[0].Victim, g[0].Kind,
			g.podTime(newConnections, func(r row) float64 { return r.Failing }), g.podTime(reads, gap), g.podTime(watchReset, gap),
			g.podTime(requestReset, gap), failed, requests, leading, controllers)
	}
	return b.String()
}

// podTime formats a time of the pod's clients. A time that lasted until the fault was undone is a lower bound.
func (g group) podTime(client string, of func(row) float64) string {
	var times []float64
	for _, trial := range g {
		if rows := lists.Where(trial.Rows, func(r row) bool { return r.Path == pods && r.Client == client }); rows != nil {
			times = append(times, slices.Max(lists.Map(rows, of)))
		}
	}
	format := func(seconds float64) string {
		if seconds > g[0].Held-1 {
			return fmt.Sprintf("over %.0f", math.Floor(seconds))
		}
		return fmt.Sprintf("%.1f", seconds)
	}
	switch len(times) {
	case 0:
		return "–"
	case 1:
		return format(times[0])
	}
	return format(benchlab.Median(times)) + " (" + format(slices.Max(times)) + ")"
}

// table has a line for each path and client. A watch has only a gap: its breaks are not counted as failures.
func table(results []result) string {
	var b plain.Table
	fmt.Fprintln(&b, "| fault\t| host\t| balancer\t| path\t| client\t| failed\t| over 1 s\t| longest, s\t| gap, s\t| first failure\t|")
	fmt.Fprintln(&b, strings.Repeat("|---\t", 10)+"|")
	for _, g := range groups(results) {
		var probes [][2]string
		for _, r := range g[0].Rows {
			probes = lists.Add(probes, [2]string{r.Path, r.Client})
		}
		for _, p := range probes {
			t := g.totals(p[1], p[0])
			fmt.Fprintf(&b, "| %s\t| %s\t| %s\t| %s\t| %s\t| %.0f\t| %.0f\t| %.2f\t| %.2f\t| %s\t|\n", g[0].Fault, g[0].Victim, g[0].Kind,
				p[0], p[1], t.failed, t.slow, t.longest, t.gap, strings.ReplaceAll(plain.Line(t.first), "|", "/"))
		}
	}
	return b.String()
}

// plot draws the longest gaps of connections that read, on a square-root scale.
func plot(results []result) string {
	const left, width, line = 330, 440, 20
	colours := map[string]string{"builtin": "#2a7", "nginx": "#999"}
	all := drills(results)
	bottom := 30 + line*len(all)
	at := func(seconds float64) float64 { return width * math.Sqrt(seconds/60) }
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">
<rect width="%d" height="%d" fill="#fff"/>
<text x="10" y="18" font-size="13">Longest gap of an open connection that reads through a load balancer, seconds (square-root scale)</text>
`, left+width+50, bottom+24, left+width+50, bottom+24)
	for _, s := range []float64{1, 5, 10, 20, 30, 45, 60} {
		colour := "#ddd"
		if s == 1 {
			colour = "#c33" // the goal
		}
		fmt.Fprintf(&b, `<line x1="%.0f" x2="%.0f" y1="30" y2="%d" stroke="%s"/><text x="%.0f" y="%d" text-anchor="middle" fill="#555">%.0f</text>`+"\n",
			left+at(s), left+at(s), bottom, colour, left+at(s), bottom+16, s)
	}
	for i, g := range all {
		k, longest, y := g[0], g.totals(reads, lbPaths...).gap, 36+line*i
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s, %s, %s</text><rect x="%d" y="%d" width="%.0f" height="14" fill="%s"/>`+
			`<text x="%.0f" y="%d">%.1f</text>`+"\n", left-8, y+11, k.Fault, k.Victim, k.Kind, left, y, at(longest),
			cmp.Or(colours[k.Kind], "#57a"), left+at(longest)+4, y+11, longest)
	}
	return b.String() + "</svg>\n"
}
