//go:build lab

package e2e

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/client/traffic/history"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
)

// clients read and write through a worker's load balancer, and record every operation.
type clients struct {
	*traffic.Prober
	mu  sync.Mutex
	ops []traffic.Op
}

// adminTLS authenticates as an administrator to API servers with this name.
func (c *cluster) adminTLS(t *testing.T, serverName string) *tls.Config {
	t.Helper()
	if c.config == "" {
		c.admin(t)
	}
	config, err := pki.AdminTLS(c.pki, "e2e", serverName)
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// ssh returns a connection to a host, which is closed when the test ends.
func (c *cluster) ssh(t *testing.T, name string) host.Host {
	t.Helper()
	h := host.New(host.Config{Name: name, Address: c.address(t, name), KeyFile: c.KeyFile, KnownHostsFile: c.Known})
	t.Cleanup(func() { h.Close() })
	return h
}

// via configures an administrator's requests to an address, sent from a host. The server's certificate must be for serverName.
func (c *cluster) via(t *testing.T, from, address, serverName string) traffic.Config {
	t.Helper()
	return traffic.Config{TLS: c.adminTLS(t, serverName), Dial: traffic.Via(c.ssh(t, from), address)}
}

// startClients starts traffic that, unlike apply --probe, can span several runs of quorate.
func (c *cluster) startClients(t *testing.T) *clients {
	t.Helper()
	return c.startClientsOn(t, c.workers()[0])
}

func (c *cluster) startClientsOn(t *testing.T, from string) *clients {
	t.Helper()
	cfg, cl := c.via(t, from, c.door(), "api."+c.Name+".lab"), &clients{}
	if !c.timed {
		// A fixed rate overloads the API servers of a slow machine, until they fail their health checks and lose their connections.
		cfg.MaxInFlight = 2
	}
	eventually(t, "the clients start", func() (err error) {
		cfg.Run, cfg.Record = fmt.Sprint(time.Now().UnixMilli()), cl.note
		cl.Prober, err = traffic.Start(t.Context(), cfg)
		return err
	})
	return cl
}

func (cl *clients) note(op traffic.Op) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	cl.ops = append(cl.ops, op)
}

// stop checks what must hold even during a fault: no write is lost and the history is linearizable.
func (cl *clients) stop(t *testing.T) (traffic.Report, history.Result) {
	t.Helper()
	report, err := cl.Stop(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	noLostWrite(t, report)
	result := history.Check(cl.ops, patience)
	if t.Log(result); result.Verdict != history.Linearizable {
		t.Error("the history is not known to be linearizable")
	}
	return report, result
}

// planned makes a planned change under traffic, and checks that clients did not notice.
func (c *cluster) planned(t *testing.T, change func()) {
	t.Helper()
	cl := c.startClients(t)
	change()
	report, _ := cl.stop(t)
	c.uninterrupted(t, report)
}

func noLostWrite(t *testing.T, r traffic.Report) {
	t.Helper()
	if t.Log(r); r.Writes == 0 || len(r.Lost) > 0 {
		t.Errorf("%d writes were acknowledged, and these were lost: %v", r.Writes, r.Lost)
	}
}

// interruptions counts the failed requests. Timeouts depend on the machine, so they count only in benchmarks.
func (c *cluster) interruptions(r traffic.Report) int {
	if c.timed {
		return r.Failures
	}
	return r.Failures - r.Classes[traffic.ClassTimeout]
}

// uninterrupted fails the test on any refused or reset connection and any error status.
func (c *cluster) uninterrupted(t *testing.T, r traffic.Report) {
	t.Helper()
	if c.interruptions(r) > 0 {
		t.Errorf("requests failed during a planned change: %v\n%s", r.Classes, strings.Join(r.Errors, "\n"))
	}
}

// probe runs apply --probe, and checks only that no write is lost and nothing is left to do.
func (c *cluster) probe(t *testing.T) traffic.Report {
	t.Helper()
	report := c.apply(t, "--probe", "--output", "json").want(t, 0).tookEffect(t).probeReport(t)
	noLostWrite(t, report)
	c.nothingToDo(t)
	return report
}

// probeReport finds the report in the output of apply --probe --output json.
func (r result) probeReport(t *testing.T) traffic.Report {
	t.Helper()
	for line := range strings.Lines(r.out) {
		var event struct {
			Kind   string
			Report traffic.Report
		}
		if json.Unmarshal([]byte(line), &event) == nil && event.Kind == "probe" {
			return event.Report
		}
	}
	t.Fatalf("no probe report in:\n%s", r.out)
	return traffic.Report{}
}

// probed applies a planned change with --probe, and checks that clients did not notice.
func (c *cluster) probed(t *testing.T) {
	t.Helper()
	c.uninterrupted(t, c.probe(t))
}
