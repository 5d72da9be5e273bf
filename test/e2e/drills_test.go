//go:build lab

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/testenv"
)

// forDrills gives the cluster file a virtual IP and power commands.
func forDrills(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.LoadBalancer.VIP = &spec.VIP{Address: c.vip() + "/24"}
		c.powered(f)
	})
}

// powered adds the commands that power hosts off and on to a cluster file.
func (c *cluster) powered(f *spec.Cluster) {
	which := c.Name + "/$QUORATE_HOST"
	f.Spec.Drills.Power = &spec.Power{Off: program + " lab power-off --hard " + which, On: program + " lab power-on " + which}
}

func (c *cluster) forecast(t *testing.T, names ...string) []drill.Drill {
	var list drill.Report
	if err := json.Unmarshal([]byte(c.drill(t, append([]string{"list", "-o", "json"}, names...)...).want(t, 0).out), &list); err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(list.Drills, func(d drill.Drill) bool { return d.Cannot != "" })
}

// awaitDrillable waits until quorate finds the cluster healthy enough for a drill.
func (c *cluster) awaitDrillable(t *testing.T, name string) {
	eventually(t, "the cluster is healthy", func() error {
		if r := c.drill(t, "list", name); strings.Contains(r.err, "no drill can run") {
			return errors.New(r.err)
		}
		return nil
	})
}

// drillOnce waits for a healthy cluster and runs a drill. It reports whether quorate stopped the drill early, which it
// does when clients wait far longer than predicted.
func (c *cluster) drillOnce(t *testing.T, name string, flags []string) (d drill.Drill, stoppedEarly bool) {
	c.awaitDrillable(t, name) // as between the drills of one run
	d = c.drilled(t, append([]string{name, "--accept-outage"}, flags...)...).Drills[0]
	for _, p := range d.Problems {
		if strings.Contains(p, "stopped early") {
			stoppedEarly = true
		} else if !strings.Contains(p, "budget") {
			t.Errorf("%s: %s", name, p)
		}
	}
	return d, stoppedEarly || slices.ContainsFunc(d.Figures, drill.Figure.Broken)
}

// each runs drills one by one and logs how good the predictions were. A drill that stops early is judged by the median
// of three runs.
func (c *cluster) each(t *testing.T, names []string, flags ...string) (all []drill.Drill) {
	bounded, felt, near := 0, 0, 0
	for _, name := range names {
		d, slow := c.drillOnce(t, name, flags)
		for i := 0; slow && i < 2; i++ {
			if again, slowAgain := c.drillOnce(t, name, flags); slowAgain {
				t.Errorf("%s was far slower than predicted in two of three runs: %q, %q", name, d.Problems, again.Problems)
				break
			}
		}
		all = append(all, d)
		within := true
		for _, f := range d.Figures {
			if f.Predicted == 0 || f.Measured == nil || f.Ongoing {
				continue
			}
			if within = within && !f.Exceeded(); f.Measured.Duration() > 100*time.Millisecond {
				felt, near = felt+1, near+model.Ordinal(f.Predicted <= 3**f.Measured)
			}
		}
		bounded += model.Ordinal(within)
	}
	t.Logf("%d of %d drills within all predictions (target 95 %%); %d of %d figures over 100 ms at least a third of theirs (target 80 %%)",
		bounded, len(all), near, felt)
	return all
}

// testDrillAll runs all available drills, or those that QUORATE_E2E_DRILLS lists.
func testDrillAll(t *testing.T, c *cluster) {
	var names []string
	for _, d := range c.forecast(t, strings.Fields(os.Getenv("QUORATE_E2E_DRILLS"))...) {
		names = append(names, d.Name)
	}
	c.each(t, names)
	c.drill(t, "report", "--html", filepath.Join(t.ArtifactDir(), "drill.html")) // for hack/pictures.sh
	c.settles(t)
}

// testDrillSample runs a fifth of the drills. The seed chooses which.
func testDrillSample(t *testing.T, c *cluster) {
	var names []string
	sampled := testenv.Sample(t, 5)
	for i, d := range c.forecast(t) {
		if sampled(i) {
			names = append(names, d.Name)
		}
	}
	c.each(t, names)
	c.settles(t)
}

func testDrillFigures(t *testing.T, c *cluster) {
	three := func(names ...string) []string { return slices.Repeat(names, 3) }
	times := map[string][]seconds.Seconds{}
	for _, d := range append(c.each(t, three("cut@follower", "cut@leader", "kill-apiserver"), "--for", "6s"),
		c.each(t, three(drill.Triple))...) {
		for _, f := range d.Figures {
			if row := fmt.Sprintf("%-15s %-12s", d.Name, f.Measure); f.Measured != nil && !f.Ongoing {
				times[row] = append(times[row], *f.Measured)
			}
		}
		for _, l := range d.Lanes {
			if d.Name == "kill-apiserver" && strings.Contains(l.Name, "new") {
				t.Logf("%s, %s: %d of %d failed", d.Name, l.Name, len(l.Failed), l.Requests)
			}
		}
	}
	for _, row := range slices.Sorted(maps.Keys(times)) {
		slices.Sort(times[row])
		t.Logf("%s median of %d: %s", row, len(times[row]), drill.Short(times[row][len(times[row])/2]))
	}
}

func testDrillKubeadm(t *testing.T, c *cluster) {
	c.each(t, []string{"hang-etcd", "stop-apiserver", "disk-full", "crash-scheduler"}, "--for", "10s")
	c.settles(t)
}

// testDrillTimeouts checks that a longer election timeout changes both the prediction and the measurement.
func testDrillTimeouts(t *testing.T, c *cluster) {
	usual := c.forecast(t, "hang-etcd")[0].Figure(drill.Writes)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Components = map[string]spec.Component{"etcd": {ExtraArgs: map[string]spec.Values{"election-timeout": {"4000"}}}}
	})
	if unapplied := c.forecast(t, "hang-etcd")[0].Figure(drill.Writes); unapplied.Predicted != usual.Predicted {
		t.Errorf("the file alone has moved the prediction to %s", unapplied.Predicted)
	}
	c.converge(t)
	c.awaitDrillable(t, "hang-etcd") // a load balancer may still have an API server out of rotation
	slow := c.drilled(t, "hang-etcd").Drills[0].Figure(drill.Writes)
	if (slow.Predicted-usual.Predicted).Duration() != 6*time.Second || *slow.Measured < usual.Predicted {
		t.Errorf("predicted %s, then %s; measured %s", usual.Predicted, slow.Predicted, slow.Measured)
	}
}

// testDrillKilled kills quorate 100 times. It uses two small labs in parallel, because most of a run is spent waiting for a host to
// undo its fault. More would overload two cores, and a drill refuses to start while requests are slow.
func testDrillKilled(t *testing.T, _ *cluster) {
	const labs, runs = 2, 50
	clusters, seed := make([]*cluster, labs), testenv.Seed(t)
	for i := range clusters {
		clusters[i] = newCluster(t, fmt.Sprint("killed", i), 1, 1)
		clusters[i].edit(t, clusters[i].powered)
		clusters[i].apply(t).want(t, 0)
	}
	host.Each(clusters, func(i int, c *cluster) {
		t.Run(c.Name, func(t *testing.T) { c.killDrills(t, runs, rand.New(rand.NewPCG(seed, uint64(i)))) })
	})
}

// killDrills kills quorate at random moments: before, while or after it injects a fault, or while it undoes one.
func (c *cluster) killDrills(t *testing.T, runs int, random *rand.Rand) {
	names := []string{"cut@worker", "partition@worker/cp1", "hang-etcd", "stop-etcd", "disk-full", "hang-apiserver", "crash-scheduler",
		"stop-kubelet", "hang-containerd", "stop-balancer@worker", "hang-coredns", "power-off@worker"}
	found := 0
	for n := 1; n <= runs; n++ {
		name := names[random.IntN(len(names))]
		var r *running
		eventually(t, "the cluster is whole for "+name, func() error {
			if r = c.beginTo(t, "drill", "run", name, "--for", "300ms", "--accept-outage"); r.until(isNote) {
				return nil
			}
			code := r.end()
			if strings.Contains(r.err.String(), "drill undo") { // a powered-off host left a marker
				c.drill(t, "undo")
			}
			return fmt.Errorf("exit %d: %s", code, r.err.String())
		})
		time.Sleep(time.Duration(random.IntN(1200)) * time.Millisecond)
		r.kill()
		r.end()
		time.Sleep(300 * time.Millisecond) // let commands in flight arrive
		found += model.Ordinal(c.noFaults(t) != nil)
		eventually(t, name+" is undone", func() error { return c.noFaults(t) })
		t.Logf("%d kills, %d of them with a fault in place, none left", n, found)
	}
	if c.settles(t); found < runs/10 {
		t.Error("hardly a kill has met a fault")
	}
}

// testDrillMachine runs the faults that containers do not support. The VM is an etcd-only member, because an emulated API server is too
// slow for the probes.
func testDrillMachine(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Etcd.Topology, f.Spec.Hosts[0].Roles = spec.TopologyStacked, []string{spec.RoleEtcd}
	})
	c.apply(t).want(t, 0)
	const state = `echo "$(( ($1 - $(date +%s) + 30) / 60 )) minutes behind, $(cat /sys/fs/cgroup/system.slice/etcd.service/io.max | grep -c wiops=10) limits"`
	r := c.beginTo(t, "drill", "run", "clock@cp1+disk-slow@cp1", "--for", "20s")
	for range 3 {
		r.until(isNote)
	}
	during := c.on(t, "cp1", state, fmt.Sprint(time.Now().Unix()))
	r.end()
	if after := c.on(t, "cp1", state, fmt.Sprint(time.Now().Unix())); during != "2 minutes behind, 1 limits" ||
		after != "0 minutes behind, 0 limits" {
		t.Errorf("during: %s; after: %s\n%s", during, after, r.err.String())
	}
	t.Log(c.drill(t, "report").out)
	c.settles(t)
}
