//go:build lab

package e2e

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	primaryOrStreaming = "select not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver where status = 'streaming')"
	fullyReplicated    = "select count(*) = 2 and bool_or(sync_state = 'sync') from pg_stat_replication where state = 'streaming'"

	// patroniFailover is enough for the leader's lock to expire, and for the standbys to follow a new primary.
	patroniFailover = 45 * time.Second
)

// replicaOn returns a client for the host port of a node's replica.
func (c *cluster) replicaOn(t *testing.T, host string) *postgres {
	replica := &postgres{address: net.JoinHostPort(c.address(t, host), "5432")}
	t.Cleanup(replica.close)
	return replica
}

// awaitPrimary waits until all replicas are ready and one standby is synchronous, and returns the primary's node.
func (c *cluster) awaitPrimary(t *testing.T) (node string) {
	t.Helper()
	c.awaitKubectl(t, "three replicas are ready", "cp1", "wait", "statefulset/postgres", "--for=jsonpath={.status.readyReplicas}=3")

	eventually(t, "two standbys follow the primary", func() (failures error) {
		for _, node = range c.of("") {
			replica := c.replicaOn(t, node)
			err := replica.confirms(fullyReplicated)
			replica.close()
			if err == nil {
				return nil
			}
			failures = errors.Join(failures, err)
		}
		return failures
	})
	return node
}

// patroniSurvives requires that a change loses no row, and takes down one replica at most.
func (c *cluster) patroniSurvives(t *testing.T, name string, change func()) {
	t.Helper()
	if down := c.underPostgresWrites(t, name, change); down > 1 {
		t.Errorf("%s: %d replicas were down at once", name, down)
	}
}

// underPostgresWrites makes a change, and requires that every replica then has every acknowledged row. It logs the figures, and returns
// the largest number of replicas that were down at once.
func (c *cluster) underPostgresWrites(t *testing.T, name string, change func()) (mostDown int) {
	t.Helper()
	_, err := c.replicaOn(t, c.awaitPrimary(t)).query("truncate written")
	testenv.Check(t, err)

	var group sync.WaitGroup
	defer group.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	var writer rowWriter
	var sampler replicaSampler
	for _, h := range c.of("") {
		writer.replicas = append(writer.replicas, c.replicaOn(t, h))
		sampled := c.replicaOn(t, h)
		group.Go(func() { sampler.watch(ctx, t, h, sampled) })
	}
	group.Go(func() { writer.run(ctx) })

	begun := time.Now()
	change()
	took := time.Since(begun)
	c.awaitPrimary(t)
	cancel()
	group.Wait()

	t.Logf("%s: %.1f s in all, %.1f s until fully replicated; %.1f s without writes (longest pause %.1f s); %d rows; at most %d down",
		name, took.Seconds(), time.Since(begun).Seconds(), writer.paused.Seconds(), writer.longest.Seconds(),
		len(writer.acknowledged), sampler.most)
	c.replicasHave(t, writer.acknowledged)
	return sampler.most
}

func (c *cluster) replicasHave(t *testing.T, acknowledged []string) {
	t.Helper()
	if len(acknowledged) == 0 {
		t.Fatal("no write was acknowledged")
	}

	for _, h := range c.of("") {
		replica := c.replicaOn(t, h)
		eventually(t, h+" has the last acknowledged row", func() error {
			return replica.confirms("select count(*) = 1 from written where id = " + acknowledged[len(acknowledged)-1])
		})

		stored, err := replica.query("select id from written")
		testenv.Check(t, err)
		if lost := lists.Without(acknowledged, stored); len(lost) > 0 {
			t.Errorf("%s lacks %d acknowledged rows: %s", h, len(lost), lists.Abridge(lost, ", ", 10))
		}
	}
}

// rowWriter inserts up to ten rows a second. After a failure it tries the next replica, like a client with a list of hosts.
type rowWriter struct {
	replicas        []*postgres
	acknowledged    []string
	paused, longest time.Duration
}

func (w *rowWriter) run(ctx context.Context) {
	last := time.Now()
	current := 0
	for n := 1; wait.Sleep(ctx, 100*time.Millisecond); n++ {
		id := strconv.Itoa(n)
		if _, err := w.replicas[current].query("insert into written values (" + id + ")"); err != nil {
			current = (current + 1) % len(w.replicas)
			continue
		}

		w.acknowledged = append(w.acknowledged, id)
		w.notePause(time.Since(last))
		last = time.Now()
	}

	w.notePause(time.Since(last))
}

// notePause counts a pause of more than a second as time without writes.
func (w *rowWriter) notePause(pause time.Duration) {
	w.longest = max(w.longest, pause)
	if pause > time.Second {
		w.paused += pause
	}
}

// replicaSampler asks the replicas themselves, because a pod's status is stale while its kubelet or the API is away.
type replicaSampler struct {
	mu   sync.Mutex
	down []string
	most int
}

// watch counts a replica as down from when it stops responding until it is the primary or streams again. No standby streams while the
// primary changes, so one that keeps responding has patroniFailover to find the new one.
func (s *replicaSampler) watch(ctx context.Context, t *testing.T, host string, replica *postgres) {
	served := time.Now()
	for wait.Sleep(ctx, 300*time.Millisecond) {
		values, err := replica.query(primaryOrStreaming)
		switch {
		case err != nil:
			s.note(t, host, err)
		case values[0] == "t":
			served = time.Now()
			s.note(t, host, nil)
		case time.Since(served) > patroniFailover:
			s.note(t, host, errors.New("it does not stream"))
		}
	}
}

func (s *replicaSampler) note(t *testing.T, host string, failure error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	now := time.Now().UTC().Format(time.TimeOnly)
	switch wasDown := slices.Contains(s.down, host); {
	case failure != nil && !wasDown:
		s.down = append(s.down, host)
		s.most = max(s.most, len(s.down))
		t.Logf("%s: the replica on %s is down: %v", now, host, failure)
	case failure == nil && wasDown:
		s.down = without(s.down, host)
		t.Logf("%s: the replica on %s is back", now, host)
	}
}
