package agent_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

// sequence is a cluster under constant writes, with what its backups have been said to hold.
type sequence struct {
	*cluster
	rand        *rand.Rand
	stopWriting func()
	down        bool // the location
	removed     []*node
	restores    int64
	stepped     bool // a clock has been wrong

	before     map[int64]int64 // by the time given to a timer, the revision before its run
	claimed    int64           // the highest revision
	generation int             // the highest
}

// TestSequences takes every action once, in a seeded order and some during an outage of the location. Then it loses all nodes, and
// restores from the location alone. Odd seeds have history. A seed does not repeat the timing.
func TestSequences(t *testing.T) {
	withoutSystemd(t)
	for _, seed := range testenv.Seeds(t, 2, 40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			s := &sequence{cluster: newCluster(t, 3), rand: rand.New(rand.NewPCG(seed, 0)), before: map[int64]int64{}}
			if seed%2 == 1 {
				s.keep.History = &spec.History{Hours: 24, MaxMiB: 1024}
			}
			s.start()
			names := slices.Sorted(maps.Keys(actions))
			for _, i := range s.rand.Perm(len(names)) {
				if s.down {
					s.bringBack()
				} else if s.rand.IntN(4) == 0 {
					s.takeDown()
				}
				t.Log(names[i])
				actions[names[i]](s)
				s.tick()
			}
			s.end()
			s.lose()
		})
	}
}

// end makes the last upload one of outdated keys. Sometimes the location then stays down.
func (s *sequence) end() {
	if s.down {
		s.bringBack()
	}
	s.t.Log("a node is replaced, misses a rotation, and comes back")
	s.replace()
	s.tick()
	s.rotate([]func(){s.rotateEncryptionKey, s.rotateServiceAccountKey}[s.rand.IntN(2)])
	s.tick()
	s.powerOn(s.removed[len(s.removed)-1])
	if s.rand.IntN(3) == 0 {
		s.takeDown()
		s.passTime()
	}
}

// start starts the writes, the recorders and the timers.
func (s *sequence) start() {
	s.apply()
	s.stopWriting = s.etcd.writeConstantly(200, 300)
	for _, n := range s.nodes {
		s.startRecorder(n)
	}
	s.tick()
}

// startRecorder runs a node's recorder with short segments, and restarts it as systemd would.
func (s *sequence) startRecorder(n *node) {
	if s.keep.History == nil {
		return
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ok := true; ok; ok = wait.Sleep(ctx, 50*time.Millisecond) {
			if err := agent.RecordEvery(ctx, n.at, 250*time.Millisecond, 500*time.Millisecond, s.say(n)); err != nil {
				s.t.Error(err)
			}
		}
	})
	n.stopRecorder = func() { cancel(); running.Wait() }
	s.t.Cleanup(n.stopRecorder)
	testenv.Until(s.t, time.Minute, n.name+" records", func() bool { return s.recording(n).Recorded.After(time.Now().Add(-5 * time.Second)) })
}

func (s *sequence) recording(n *node) (r agent.Recording) {
	text, _ := os.ReadFile(n.at.Own.Keep.Recorded) // it may not have reported yet
	_ = json.Unmarshal(text, &r)
	return r
}

// tick runs every node's timer, a minute later.
func (s *sequence) tick() {
	for _, i := range s.rand.Perm(len(s.nodes)) {
		s.runTimer(s.nodes[i], 20*time.Second)
	}
}

// runTimer runs a node's timer, and notes what it reports. It must report a failure if, and only if, the location is down.
func (s *sequence) runTimer(n *node, after time.Duration) {
	s.before[s.now.Add(after).Unix()] = s.etcd.revisionAt(time.Now())
	r := s.run(n, after)
	if failed := len(r.BackupFailures()) > 0; failed != s.down {
		s.t.Fatalf("%s reports %q; the location is down: %t", n.name, r.Problems, s.down)
	} else if !failed {
		s.generation = generation(s.keys)
	}
	s.claimed = max(s.claimed, s.before[r.Backup.Snapshot.Unix()])
}

func generation(keys pki.Shared) int { return files.Collect(keys, layout.Systemd()).Generation() }

// awaitHistory waits until every recorder reports that the location has the writes so far.
func (s *sequence) awaitHistory() {
	if s.keep.History == nil || s.down {
		return
	}
	now := time.Now()
	for _, n := range s.nodes {
		testenv.Until(s.t, time.Minute, n.name+" uploads its history", func() bool { return s.recording(n).Uploaded.After(now) })
	}
	s.claimed = max(s.claimed, s.etcd.revisionAt(now))
}

// lose powers off the cluster, and verifies that a restore keeps every promise.
func (s *sequence) lose() backup.Fetched {
	s.awaitHistory()
	for _, n := range s.nodes {
		n.stopRecorder()
	}
	s.stopWriting()
	testenv.Check(s.t, s.etcd.cmd.Process.Kill())
	var flags []string
	for _, c := range s.list().Clusters {
		// An archive from a wrong clock can look like one from a copy that ran at the same time. The operator must then choose.
		if s.stepped && s.restores > 0 && strings.Contains(fmt.Sprint(c.Warnings), "several etcd clusters") {
			flags = []string{"--etcd-cluster-id", fmt.Sprintf("%x", s.etcd.id)}
		}
		for _, span := range lists.Where(c.History, func(span history.Span) bool { return span.State == history.Recoverable }) {
			s.claimed = max(s.claimed, span.LastRevision)
		}
	}
	s.expect(0, append([]string{"verify"}, flags...), "The keys decrypt "+secrets)
	f, err := s.restore(s.t.TempDir(), s.claimed, flags...)
	if err != nil {
		s.t.Fatalf("%v\n%s", err, s.expect(0, []string{"list", "--all"}))
	} else if got := f.Bundle.Generation(); got < s.generation {
		s.t.Fatalf("%s has generation %d, want %d\n%s", f.Keys, got, s.generation, s.expect(0, []string{"list", "--all"}))
	}
	s.t.Logf("restored %s; the backups were said to reach %d", &f, s.claimed)
	return f
}
