package main

import (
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
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/test/benchlab"
	"quorate.dev/quorate/test/fleet"
)

const (
	fleetSize = 200
	roundTrip = 50 * time.Millisecond // between quorate and the bastion
	template  = "w1"                  // the real worker, whose response the simulated ones replay
)

// largeCluster is a lab with three control plane nodes and a worker, and simulated hosts on its bridge.
type largeCluster struct {
	*benchlab.Lab
	hosts *fleet.Hosts
}

// address returns an address in the lab's subnet. Simulated workers have 50 to 245, and the bastion and its link 250 to 252.
func (c largeCluster) address(last int) string { return fmt.Sprintf("10.77.%d.%d", c.Subnet, last) }

// manyHosts measures status and an empty plan through a bastion: for the four real hosts, and after adding simulated workers.
func manyHosts(ctx context.Context, b *bench) error {
	benchlab.Logf("%d hosts", fleetSize)
	return b.onLab(ctx, 3, 1, func(ctx context.Context, l *benchlab.Lab) (err error) {
		c := largeCluster{l, &fleet.Hosts{Dir: filepath.Join(b.dir, "fleet"), Bridge: fmt.Sprint("qlab", l.Subnet), KeyFile: l.KeyFile,
			KnownHosts: l.Known}}
		defer func() { err = errors.Join(err, c.hosts.Stop()) }()
		if err := c.create(ctx); err != nil {
			return err
		}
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
		return b.repeat("status and plan", func() error {
			if err := c.measure(ctx, b, "status", benchlab.Median(small["status"])); err != nil {
				return err
			}
			return c.measure(ctx, b, "plan", benchlab.Median(small["plan"]))
		})
	})
}

// create creates the real cluster, and puts the bastion into its file.
func (c largeCluster) create(ctx context.Context) error {
	// Nothing renews the leases of the simulated nodes.
	err := c.Replace(`\n  ssh:\n`, "\n  components: {kube-controller-manager: {extraArgs: {node-monitor-grace-period: 1h}}}${0}")
	if err != nil {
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

// measure runs a command, which exits with 0 only if every host responds, and is healthy or has no changes pending.
func (c largeCluster) measure(ctx context.Context, b *bench, command string, small time.Duration) error {
	counters := func() [4]float64 {
		sent, received := c.hosts.Traffic()
		return [4]float64{float64(c.hosts.Logins(c.address(250))), float64(c.hosts.Commands(c.address(50))), float64(sent), float64(received)}
	}
	before := counters()
	r, err := c.Quorate(ctx, command)
	if err != nil {
		return err
	}
	after, part := counters(), "  … "+command+": "
	b.add(fmt.Sprintf("%s, %d hosts behind a bastion", command, fleetSize), "s", 5, r.Took.Seconds())
	b.add(part+"of the time for 4 hosts", "×", 0, r.Took.Seconds()/small.Seconds())
	b.never(part+"memory at most", "MiB", 500, float64(r.RSS)/mib)
	b.add(part+"CPU time", "s", 0, r.CPU.Seconds())
	b.never(part+"logins to the bastion", "", 1, after[0]-before[0])
	b.never(part+"commands per worker", "", 1, after[1]-before[1])
	b.add(part+"sent", "MiB", 0, (after[2]-before[2])/mib)
	b.add(part+"received", "MiB", 0, (after[3]-before[3])/mib)
	return nil
}

// grow adds the simulated workers to the file and to the cluster, and applies that to the real hosts.
func (c largeCluster) grow(ctx context.Context) error {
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
	facts := inspect.Probe(ctx, recorder, ob.Goal, template, inspect.MostTime)
	if facts.Err != nil {
		return facts.Err
	}
	benchlab.Logf("the real worker responds in %s", facts.Took.Round(time.Millisecond))
	file, err := c.addWorkers()
	if err != nil {
		return err
	}
	large, err := fleet.Goal(ob, file, template)
	if err != nil {
		return err
	}
	from := ob.Goal.Hosts[template]
	for _, h := range file.Spec.Hosts[len(c.Hosts):] {
		to := large.Hosts[model.HostID(h.Name)]
		response, err := recorder.Last.Adapt(from, to, *ob.Shared, time.Now())
		if err != nil {
			return err
		}
		if err := errors.Join(c.hosts.StartWorker(ctx, h.Address, response, facts.Took), copyNode(ctx, api, from.Node, to.Node)); err != nil {
			return err
		}
	}
	benchlab.Logf("applying the file with %d hosts", fleetSize)
	_, err = c.Apply(ctx)
	return err
}

// addWorkers appends the simulated workers to the cluster file, and returns that.
func (c largeCluster) addWorkers() (*spec.Cluster, error) {
	var lines strings.Builder
	for i := range fleetSize - len(c.Hosts) {
		fmt.Fprintf(&lines, "    - {name: w%d, address: %s, roles: [worker]}\n", i+2, c.address(50+i))
	}
	if err := c.Replace(`\z`, lines.String()); err != nil {
		return nil, err
	}
	return c.file()
}

func (c largeCluster) file() (*spec.Cluster, error) {
	text, err := os.ReadFile(c.File)
	if err != nil {
		return nil, err
	}
	file, _, err := spec.Parse(c.File, text)
	return file, err
}

// connect returns an engine that can observe the real hosts directly, and the connection to the real worker.
func (c largeCluster) connect() (e *engine.Engine, worker host.Host, disconnect func(), err error) {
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
