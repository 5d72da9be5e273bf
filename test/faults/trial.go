package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/test/benchlab"
)

const (
	before     = 6 * time.Second // how long the clients run before the fault
	apiServer  = "127.0.0.1:6443"
	configMaps = "/api/v1/namespaces/default/configmaps"
	// The number of open connections on each path. With more, two cores would measure the clients.
	readers, writers = 4, 2
)

// trial is one run of a fault on the etcd leader or a follower.
type trial struct {
	fault
	victim string
	run    int
}

// run breaks one host while clients send requests, and then undoes the fault.
func (c *cluster) run(ctx context.Context, t trial) (result, error) {
	broken, err := c.leader(ctx)
	if err != nil {
		return result{}, err
	}
	others := lists.Without(controlPlanes, []string{broken})
	if t.victim == "follower" {
		broken, others = others[0], others[1:]
	}
	benchlab.Logf("%s: %s on the %s (%s), with clients on %s and w1", c.kind.name, t.title, t.victim, broken, others[0])
	hosts := lists.Map([]string{others[0], "w1"}, func(name string) host.Host {
		return host.New(host.Config{Name: name, Address: c.Address(name), KeyFile: c.KeyFile, KnownHostsFile: c.Known})
	})
	defer hosts[0].Close()
	defer hosts[1].Close()
	var cl clients
	running, stop := context.WithCancel(ctx)
	defer stop()
	local := "127.0.0.1:" + c.kind.port
	for i, cfg := range []traffic.Config{c.via(hosts[0], local), c.via(hosts[1], local), c.via(hosts[0], apiServer),
		c.via(hosts[1], "10.96.0.1:443")} {
		if err := cl.start(running, i, cfg); err != nil {
			return result{}, err
		}
	}
	defer time.AfterFunc(c.kind.duration, stop).Stop()
	time.Sleep(before)
	injected := time.Now()
	if err := t.inject(ctx, c, broken); err != nil {
		return result{}, err
	}
	cl.running.Wait()
	notReady, err := c.notReady(ctx, hosts[0], broken, injected)
	return result{Kind: c.kind.name, Fault: t.title, Victim: t.victim, Run: t.run, Rows: cl.rows, NotReady: notReady},
		errors.Join(err, c.undo(ctx, broken))
}

// clients send requests until their context ends, and then each adds a row.
type clients struct {
	running sync.WaitGroup
	mu      sync.Mutex
	rows    []row
}

// start starts all clients of paths[i].
func (c *clients) start(ctx context.Context, i int, cfg traffic.Config) error {
	object := func(n int) string { return fmt.Sprintf("faults-%d-%d", i, n) }
	send := func(client string, every time.Duration, request traffic.Request) {
		s := &traffic.Series{Every: every, Serial: client != newConnections}
		c.measure(paths[i], client, s, func() { s.Send(ctx, cfg.Limit, request) })
	}
	for n := range writers {
		path, client := configMaps+"/"+object(n), cfg.Open()
		if client.Get(path)(ctx) != nil { // an earlier trial may have created it
			body := map[string]any{"metadata": map[string]any{"name": object(n), "labels": map[string]string{"faults": ""}}}
			if err := client.Do(ctx, http.MethodPost, configMaps, body, nil); err != nil {
				return fmt.Errorf("%s: create ConfigMap %s: %w", paths[i], object(n), err)
			}
		}
		send(writes, 250*time.Millisecond, func(ctx context.Context) error {
			return client.Do(ctx, http.MethodPatch, path, map[string]any{"data": map[string]string{"at": time.Now().String()}}, nil)
		})
	}
	send(newConnections, 200*time.Millisecond, cfg.Get(configMaps+"/"+object(0)))
	for range readers {
		send(reads, 250*time.Millisecond, cfg.Open().Get(configMaps+"/"+object(0)))
	}
	events, client := new(traffic.Series), cfg.Open()
	c.measure(paths[i], watch, events, func() { // an event counts as a response, and a break as a failure
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			if _, err := client.Watch(ctx, configMaps+"?watch=1&labelSelector=faults", func() { events.Record(time.Now(), nil) }); ctx.Err() == nil {
				events.Record(time.Now(), fmt.Errorf("watch ended: %w", err))
			}
		}
	})
	return nil
}

func (c *clients) measure(path, client string, s *traffic.Series, run func()) {
	s.Epoch = time.Now()
	c.running.Go(func() {
		run()
		st := s.Stats(s.Epoch, time.Now())
		c.mu.Lock()
		defer c.mu.Unlock()
		c.rows = append(c.rows, row{Path: path, Client: client, Requests: st.Responses + st.Failed, Failed: st.Failed, Slow: st.Slow,
			Longest: st.Slowest.Seconds(), Gap: st.Gap.Seconds(), GapAt: st.GapAt.Seconds(), First: cmp.Or(st.First, errors.New("")).Error()})
	})
}
