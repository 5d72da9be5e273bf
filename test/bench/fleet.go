package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
	"quorate.dev/quorate/test/benchlab"
	"quorate.dev/quorate/test/fleet"
)

const (
	fleetSize = 200
	simulated = fleetSize - 5         // the others are three control plane nodes and two workers
	roundTrip = 50 * time.Millisecond // between quorate and the bastion
	template  = "w1"                  // the real worker, whose response the simulated ones replay
	lastHost  = "w2"                  // the real worker that joins last
)

// largeCluster is a lab with three control plane nodes and two workers, and simulated hosts on its bridge.
type largeCluster struct {
	*benchlab.Lab
	hosts *fleet.Hosts

	small    *observe.Observation // of the cluster with four hosts
	response fleet.Response       // of the template at that time
	took     time.Duration        // by that response
}

// address returns an address in the lab's subnet. Simulated workers have 50 to 244, and the bastion and its link 250 to 252.
func (c *largeCluster) address(last int) string { return fmt.Sprintf("10.77.%d.%d", c.Subnet, last) }

// manyHosts adds a worker through a bastion, and then measures status and an empty plan. It does so for a cluster of four real hosts,
// which is the baseline, and again after adding simulated workers. Their sshds take most of this machine's CPU time, so the
// measurement is repeated without them.
func manyHosts(ctx context.Context, b *bench) error {
	benchlab.Logf("%d hosts", fleetSize)
	return b.onLab(ctx, 3, 2, func(ctx context.Context, l *benchlab.Lab) (err error) {
		c := &largeCluster{Lab: l, hosts: &fleet.Hosts{Dir: filepath.Join(b.dir, "fleet"), Bridge: fmt.Sprint("qlab", l.Subnet),
			KeyFile: l.KeyFile, KnownHosts: l.Known}}
		defer func() { err = errors.Join(err, c.hosts.Stop()) }()
		if err := c.create(ctx); err != nil {
			return err
		}
		if err := c.addWorker(template, c.Address(template)); err != nil {
			return err
		}
		joined, err := c.Apply(ctx)
		if err != nil {
			return err
		}
		b.add("add a worker to 3 hosts behind a bastion", "s", 0, joined.Took.Seconds())
		small := map[string][]time.Duration{}
		for range b.runs {
			for _, command := range []string{"status", "plan"} {
				r, err := c.Quorate(ctx, command)
				if err != nil {
					return err
				}
				small[command] = append(small[command], r.Took)
				b.add(command+", 4 hosts behind a bastion", "s", 0, r.Took.Seconds())
			}
		}
		if err := c.grow(ctx); err != nil {
			return err
		}
		if err := c.join(ctx, b, joined.Took); err != nil {
			return err
		}
		if err := c.measureAll(ctx, b, "with sshd", small); err != nil {
			return err
		}
		for i := range simulated {
			if err := c.hosts.ReplaceSSHD(c.address(50+i), c.took); err != nil {
				return err
			}
		}
		return c.measureAll(ctx, b, "with in-process SSH servers", small)
	})
}

// create creates the control plane, and puts the bastion into the cluster file.
func (c *largeCluster) create(ctx context.Context) error {
	// Nothing renews the leases of the simulated nodes.
	err := c.Replace(`\n  ssh:\n`, "\n  components: {kube-controller-manager: {extraArgs: {node-monitor-grace-period: 1h}}}${0}")
	if err := cmp.Or(err, c.Replace(`.*roles: \[worker\].*\n`, "")); err != nil {
		return err
	}
	if _, err := c.Apply(ctx); err != nil {
		return err
	}
	if err := c.hosts.StartBastion(ctx, c.address(250), c.address(251), c.address(252), roundTrip); err != nil {
		return err
	}
	return c.Replace(`\n  ssh:\n`, "${0}    jump: "+c.address(252)+"\n")
}

// measureAll measures status and plan with one kind of simulated workers. small has their durations for four hosts.
func (c *largeCluster) measureAll(ctx context.Context, b *bench, kind string, small map[string][]time.Duration) error {
	return b.repeat("status and plan "+kind, func() error {
		var workers []string
		for i := range simulated {
			workers = append(workers, c.address(50+i))
		}
		bare, err := c.hosts.BareLogins(c.address(252), workers)
		if err != nil {
			return err
		}
		b.add(fmt.Sprintf("bare logins, %d hosts %s", simulated, kind), "s", 0, bare.Seconds())
		wait.Sleep(ctx, 2*time.Second) // for the sshds to exit
		for _, command := range []string{"status", "plan"} {
			if err := c.measure(ctx, b, command, kind, benchlab.Median(small[command]), bare); err != nil {
				return err
			}
		}
		return nil
	})
}

// measure runs a command, which exits with 0 only if every host responds, and is healthy or has no changes pending.
func (c *largeCluster) measure(ctx context.Context, b *bench, command, kind string, small, bare time.Duration) error {
	counters := func() [4]float64 {
		sent, received := c.hosts.Traffic()
		return [4]float64{float64(c.hosts.Logins(c.address(250))), float64(c.hosts.Commands(c.address(50))), float64(sent), float64(received)}
	}
	before, sshd := counters(), c.hosts.CPU()
	r, err := c.Quorate(ctx, command)
	if err != nil {
		return err
	}
	wait.Sleep(ctx, 2*time.Second) // for the sshds to reap their children
	after, part := counters(), "  … "+command+" "+kind+": "
	b.add(fmt.Sprintf("%s, %d hosts %s", command, fleetSize, kind), "s", 5, r.Took.Seconds())
	b.add(part+"of the time for 4 hosts", "×", 0, r.Took.Seconds()/small.Seconds())
	b.add(part+"of the time for bare logins", "×", 0, r.Took.Seconds()/bare.Seconds())
	b.never(part+"memory at most", "MiB", 500, float64(r.RSS)/mib)
	b.add(part+"CPU time", "s", 0, r.CPU.Seconds())
	b.add(part+"CPU time of the sshds", "s", 0, (c.hosts.CPU() - sshd).Seconds())
	b.never(part+"logins to the bastion", "", 1, after[0]-before[0])
	b.never(part+"commands per worker", "", 1, after[1]-before[1])
	b.add(part+"sent", "MiB", 0, (after[2]-before[2])/mib)
	b.add(part+"received", "MiB", 0, (after[3]-before[3])/mib)
	return nil
}

// grow adds the simulated workers to the file and to the cluster, and applies that to the real hosts.
func (c *largeCluster) grow(ctx context.Context) error {
	e, worker, disconnect, err := c.connect()
	if err != nil {
		return err
	}
	defer disconnect()
	ob, err := e.Observe(ctx)
	if err != nil {
		return err
	}
	api, err := e.API(ctx, ob)
	if err != nil {
		return err
	}
	recorder := &fleet.Recorder{Host: worker}
	facts := inspect.Probe(ctx, recorder, ob.Goal, template, limits.SlowProbe)
	if facts.Err != nil {
		return facts.Err
	}
	c.small, c.response, c.took = ob, recorder.Last, facts.Took
	benchlab.Logf("starting %d workers that respond in %s, like the real one", simulated, c.took.Round(time.Millisecond))
	for i := range simulated {
		if err := cmp.Or(c.addWorker(simulatedName(i), c.address(50+i)), c.hosts.StartWorker(ctx, c.address(50+i), c.took)); err != nil {
			return err
		}
	}
	large, err := c.updateSimulated()
	if err != nil {
		return err
	}
	for i := range simulated {
		if err := copyNode(ctx, api, ob.Goal.Hosts[template].Node, large.Hosts[model.HostID(simulatedName(i))].Node); err != nil {
			return err
		}
	}
	benchlab.Logf("applying the file with %d hosts", len(large.Hosts))
	_, err = c.Apply(ctx)
	return err
}

func simulatedName(i int) string { return fmt.Sprint("w", i+3) }

// updateSimulated makes the simulated workers respond as if the cluster file had been applied to them, and returns its goal.
func (c *largeCluster) updateSimulated() (*goal.Goal, error) {
	file, err := c.file()
	if err != nil {
		return nil, err
	}
	large, err := fleet.Goal(c.small, file, template)
	if err != nil {
		return nil, err
	}
	for i := range simulated {
		to := large.Hosts[model.HostID(simulatedName(i))]
		response, err := c.response.Adapt(c.small.Goal.Hosts[template], to, *c.small.Shared, time.Now())
		if err != nil {
			return nil, err
		}
		if err := c.hosts.SetResponse(to.Node.Address, response); err != nil {
			return nil, err
		}
	}
	return large, nil
}

// addWorker appends a worker to the cluster file.
func (c *largeCluster) addWorker(name, address string) error {
	return c.Replace(`\z`, fmt.Sprintf("    - {name: %s, address: %s, roles: [worker]}\n", name, address))
}

func (c *largeCluster) file() (*spec.Cluster, error) {
	text, err := os.ReadFile(c.File)
	if err != nil {
		return nil, err
	}
	file, _, err := spec.Parse(c.File, text)
	return file, err
}

// connect returns an engine that can observe the real hosts directly, and the connection to the real worker.
func (c *largeCluster) connect() (e *engine.Engine, worker host.Host, disconnect func(), err error) {
	file, err := c.file()
	if err != nil {
		return nil, nil, nil, err
	}
	versions, errVersions := goal.VersionsOf(file)
	lb, errRead := os.ReadFile(filepath.Join(filepath.Dir(c.Binary), artifact.Balancer))
	if err := errors.Join(errVersions, errRead); err != nil {
		return nil, nil, nil, err
	}
	arts := goal.Artifacts{Versions: versions}
	arts.For(file.Spec.Hosts[0].CPUArch()).Binaries = []artifact.File{{Name: artifact.Balancer, Blob: host.Blob{SHA256: host.Sum(lb)}}}
	hosts := map[model.HostID]host.Host{}
	for _, h := range file.Spec.Hosts {
		hosts[model.HostID(h.Name)] = host.New(host.Config{Name: h.Name, Address: h.Address, KeyFile: c.KeyFile, KnownHostsFile: c.Known})
	}
	return engine.New(file, arts, hosts), hosts[template], func() {
		for _, h := range hosts {
			_ = h.Close() // nothing was written
		}
	}, nil
}

// copyNode registers a node like a real one, so that the list of nodes has a realistic size.
func copyNode(ctx context.Context, api *kubeapi.Client, from, to topology.Node) error {
	text, err := api.Raw(ctx, kubeapi.NodePath(from.Name), nil)
	if err != nil {
		return err
	}
	quoted := lists.Map([]string{from.Name, to.Name, from.Address, to.Address, from.PodCIDR, to.PodCIDR}, strconv.Quote)
	var node unstructured.Unstructured
	if err := json.Unmarshal([]byte(strings.NewReplacer(quoted...).Replace(string(text))), &node); err != nil {
		return err
	}
	node.SetResourceVersion("")
	node.SetUID("")
	_, err = api.CreateObject(ctx, "/api/v1/nodes", "bench", &node)
	return err
}
