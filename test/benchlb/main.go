// Command benchlb compares load balancers: a direct connection, nginx stream, HAProxy and quorate-lb take turns in front of the same
// three TLS backends, on the same cores. It prints the medians as a Markdown table.
//
//	benchlb -lb bin/quorate-lb [-runs 5] [-seconds 2] [-idle 2000] [-only ours,nginx]
//	benchlb -lb bin/quorate-lb -churn 2000000
//	benchlb -lb bin/quorate-lb -endure
//	benchlb -lb bin/quorate-lb -etcd DIR
//
// With -churn, it instead opens that many connections through quorate-lb, and fails if memory or descriptors grow. With -endure, it holds
// up to 20,000 idle connections, and fails if misbehaving clients affect the others. With -etcd, it compares an API server that connects
// to etcd directly with one that connects through quorate-lb.
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/test/benchlab"
)

// backends is the number of servers behind each load balancer.
const backends = 3

func main() {
	var o options
	flag.StringVar(&o.lb, "lb", "bin/quorate-lb", "the quorate-lb binary `file`")
	flag.IntVar(&o.runs, "runs", 5, "runs, of which medians are taken")
	flag.Float64Var(&o.seconds, "seconds", 2, "how long each measurement lasts")
	flag.IntVar(&o.idle, "idle", 2000, "idle connections to measure memory with")
	flag.IntVar(&o.churn, "churn", 0, "open so many connections through quorate-lb, and nothing else")
	only := flag.String("only", "direct,nginx,haproxy,ours", "what to measure; net is a bare proxy of Go's net")
	plain := flag.Bool("plain", false, "be that proxy (internal)")
	storms := flag.Bool("endure", false, "hold idle connections beside storms of bad clients, and nothing else")
	programs := flag.String("etcd", "", "compare writes with and without the etcd load balancer, using the binaries in this `directory`")
	serve := flag.String("serve", "", "be the backends, with certificates in this `directory` (internal)")
	flag.Parse()
	ours := []string{"ours"}
	var err error
	switch {
	case *plain:
		err = plainProxy(flag.Args())
	case *serve != "":
		err = serveBackends(*serve)
	case *programs != "":
		err = withBed(o, nil, func(b *bed) error { return b.writeLatency(o, *programs) })
	case *storms:
		err = withBed(o, ours, (*bed).endure)
	case o.churn > 0:
		err = withBed(o, ours, func(b *bed) error { return churn(o, b.targets[0]) })
	default:
		err = withBed(o, strings.Split(*only, ","), func(b *bed) error { return bench(o, b) })
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "benchlb:", err)
		os.Exit(1)
	}
}

type options struct {
	lb                string
	runs, idle, churn int
	seconds           float64
}

func (o options) duration() time.Duration { return time.Duration(o.seconds * float64(time.Second)) }

// figures are the results for one target in one run.
type figures struct {
	handshakes, requests     float64 // per second
	cpuHandshake, cpuRequest float64 // the load balancer's CPU time for each, in µs
	cpuSeldom                float64 // the same at a low request rate
	cpuGB                    float64 // its CPU time per GB, in seconds
	rate                     float64 // GB/s
	idle                     float64 // KiB per connection
	rss                      float64 // MiB without connections
	latency                  float64 // µs, median
}

func bench(o options, bed *bed) error {
	all := map[string][]figures{}
	for run := range o.runs {
		for _, t := range bed.targets {
			once := o
			if run > 0 {
				once.idle = 0 // allocators retain the first run's memory
			}
			f, err := bed.measure(once, t)
			if err != nil {
				return fmt.Errorf("%s, run %d: %w", t.name, run+1, err)
			}
			if run > 0 {
				f.rss = 0
			}
			all[t.name] = append(all[t.name], f)
			fmt.Fprintf(os.Stderr, "run %d: %-8s %+v\n", run+1, t.name, f)
		}
	}
	report(o, bed, all)
	return nil
}

// median ignores zeros, which stand for figures that a run did not measure.
func median(all []float64) float64 { return benchlab.Median(lists.Without(all, []float64{0})) }

func report(o options, b *bed, all map[string][]figures) {
	direct := median(lists.Map(all["direct"], func(f figures) float64 { return f.latency }))
	rows := []struct {
		title, form string
		of          func(figures) float64
	}{
		{"new TLS connections with one request, a second", "%.0f", func(f figures) float64 { return f.handshakes }},
		{"its CPU for each, µs", "%.0f", func(f figures) float64 { return f.cpuHandshake }},
		{"keep-alive requests over 32 connections, a second", "%.0f", func(f figures) float64 { return f.requests }},
		{"its CPU for each, µs", "%.1f", func(f figures) float64 { return f.cpuRequest }},
		{"its CPU for each where there are 100 a second, with its checks, µs", "%.0f", func(f figures) float64 { return f.cpuSeldom }},
		{"one stream of plain bytes, GB/s", "%.2f", func(f figures) float64 { return f.rate }},
		{"its CPU for a GB, s", "%.3f", func(f figures) float64 { return f.cpuGB }},
		{fmt.Sprintf("memory for each of %d idle connections, KiB", o.idle), "%.1f", func(f figures) float64 { return f.idle }},
		{"memory without connections, MiB", "%.1f", func(f figures) float64 { return f.rss }},
		{"median latency of a request, µs", "%.0f", func(f figures) float64 { return f.latency }},
		{"of that added, µs", "%.0f", func(f figures) float64 { return max(0, f.latency-direct) }},
	}
	fmt.Print("| |")
	for _, t := range b.targets {
		fmt.Printf(" %s |", t.name)
	}
	fmt.Print(" ours ÷ nginx |\n|---|", strings.Repeat("--:|", len(b.targets)+1), "\n")
	for _, r := range rows {
		fmt.Printf("| %s |", r.title)
		for _, t := range b.targets {
			v := median(lists.Map(all[t.name], r.of))
			if t.pid == 0 && v == 0 {
				fmt.Print(" – |")
				continue
			}
			fmt.Printf(" "+r.form+" |", v)
		}
		if len(all["ours"]) > 0 && len(all["nginx"]) > 0 {
			// Take ratios within each run, so that noise on the machine affects both sides.
			var ratios []float64
			for i := range all["ours"] {
				a, n := r.of(all["ours"][i]), r.of(all["nginx"][i])
				if a != 0 && n != 0 {
					ratios = append(ratios, a/n)
				}
			}
			if len(ratios) > 0 {
				fmt.Printf(" **%.2f** |", median(ratios))
			} else {
				fmt.Print(" – |")
			}
		}
		fmt.Println()
	}
}
