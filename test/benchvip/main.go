// Command benchvip measures virtual IP failover time with quorate-lb and with Keepalived, on hosts that are network namespaces.
// Each row is the median of several runs in which the active router's host is disconnected, or its process hangs or stops
// gracefully.
//
// It needs root, iproute2 and Keepalived; see hack/bench-vip.sh.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lb/viptest"
	"quorate.dev/quorate/test/benchlab"
)

func main() {
	lb := flag.String("lb", "bin/quorate-lb", "the `binary` to measure")
	runs := flag.Int("runs", 5, "how often each fault is made")
	busy := flag.Duration("saturate", 0, "instead, keep all cores busy for this `time` and count how often addresses move")
	flag.Parse()
	if err := bench(*lb, *runs, *busy); err != nil {
		fmt.Fprintln(os.Stderr, "benchvip:", err)
		os.Exit(1)
	}
}

// contender is a pair of routers on hosts 0 and 1. The backup's priority is 100, which determines its VRRP timer.
type contender struct {
	name    string
	advert  time.Duration
	nice    string
	program func(b *bed, host int) (*process, error)
}

const backupPriority = 100

// at returns the contender with the given niceness.
func (c contender) at(nice string) contender {
	c.nice = nice
	return c
}

// floor returns the backup's Active_Down_Interval, as VRRP defines it. It counts from the last advertisement, so an outage may be up to
// one interval shorter.
func (c contender) floor() time.Duration {
	return 3*c.advert + c.advert*(256-backupPriority)/256
}

// fault makes the active router fail. undo repairs its host, but not its process, which is then killed.
type fault struct {
	name string
	make func(b *bed, p *process) error
	undo func(b *bed, p *process) error
	goal func(c contender) time.Duration // 0: none
}

func bench(lb string, runs int, busy time.Duration) error {
	if why := viptest.Missing(); why != "" {
		return fmt.Errorf("%s", why)
	}
	const ms = time.Millisecond
	ours := func(advert time.Duration) contender {
		return contender{"quorate-lb", advert, "", func(b *bed, i int) (*process, error) { return b.quorate(lb, i, advert) }}
	}
	theirs := func(advert time.Duration) contender {
		return contender{"keepalived", advert, "", func(b *bed, i int) (*process, error) { return b.keepalived(i, advert) }}
	}
	if busy > 0 {
		return saturate([]contender{ours(100 * ms).at("0"), ours(100 * ms).at("-10"), ours(200 * ms).at("0"), theirs(100 * ms).at("0"),
			theirs(time.Second).at("0")}, busy)
	}
	contenders := []contender{ours(100 * ms), theirs(100 * ms), theirs(time.Second)}
	faults := []fault{
		{"host lost", func(b *bed, _ *process) error { return b.Unplug(0, false) },
			func(b *bed, _ *process) error { return b.Plug(0) },
			func(c contender) time.Duration { return c.floor() * 11 / 10 }},
		{"balancer hung", func(b *bed, p *process) error { return errors.Join(p.hang(), b.silence(0)) }, nil,
			func(contender) time.Duration { return 400 * ms }},
		{"clean stop", func(_ *bed, p *process) error { return p.stop() }, nil,
			func(contender) time.Duration { return 100 * ms }},
	}
	took := map[string][]time.Duration{}
	key := func(c contender, f fault) string { return fmt.Sprint(c.name, c.advert, f.name) }
	for run := range runs {
		for _, c := range contenders {
			for _, f := range faults {
				d, err := once(c, f)
				if err != nil {
					return fmt.Errorf("%s at %v, %s: %w", c.name, c.advert, f.name, err)
				}
				took[key(c, f)] = append(took[key(c, f)], d)
				fmt.Fprintf(os.Stderr, "run %d of %d: %s at %v, %s: %d ms\n", run+1, runs, c.name, c.advert, f.name, d.Milliseconds())
			}
		}
	}
	fmt.Printf("| | adverts | RFC's timer | fault | median of %d | from – to | ÷ timer | goal |\n|---|--:|--:|---|--:|--:|--:|--:|\n", runs)
	for _, f := range faults {
		for _, c := range contenders {
			print(c, f, took[key(c, f)])
		}
	}
	return nil
}

func print(c contender, f fault, all []time.Duration) {
	slices.Sort(all)
	median := benchlab.Median(all)
	goal := ""
	if c.name == "quorate-lb" {
		most := f.goal(c)
		if goal = fmt.Sprintf("≤ %d ms", most.Milliseconds()); median > most {
			goal += ", **missed**"
		}
	}
	fmt.Printf("| %s | %v | %d ms | %s | %s | %s – %s | %.2f | %s |\n", c.name, c.advert, c.floor().Milliseconds(), f.name, show(median),
		show(all[0]), show(all[len(all)-1]), median.Seconds()/c.floor().Seconds(), goal)
}

// most is how long to wait for an outage to end.
const most = 10 * time.Second

func show(d time.Duration) string {
	if d >= most {
		return fmt.Sprintf("> %v", most)
	}
	return fmt.Sprintf("%d ms", d.Milliseconds())
}
