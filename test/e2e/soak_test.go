//go:build lab && soak

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/internal/util/testenv"
)

// TestSoak runs the sequences of a seed, each as a numbered subtest on a lab of its own. It always logs a report.
func TestSoak(t *testing.T) {
	seed := testenv.Seed(t)
	setUp(t, false)
	holdIfInterrupted := cleanUpOnSignal()
	var report plain.Table
	report.Row("SEQUENCE", "RESULT", "TIME", "CLUSTER", "HISTORY", "SERVER", "WRITES", "REPORTED", "RESTORED", "POD", "ONTO", "ACTIONS")
	defer func() { t.Logf("QUORATE_SEED=%d\n%s", seed, report.String()) }()
	for i, q := range deal(seed) {
		t.Run(fmt.Sprint(i+1), func(t *testing.T) {
			s, begun := &soak{sequence: q, trial: &trial{seed: seed, worst: 2}}, time.Now()
			t.Cleanup(func() { report.Row(s.row(i+1, t.Failed(), time.Since(begun))...) })
			t.Log(q)
			collectEvidence(t)
			s.draw(i + 1)
			s.run(t)
		})
		holdIfInterrupted()
	}
}

// soak is a sequence in progress.
type soak struct {
	sequence
	*trial
	bucket *bucket
	writer *writer

	unused       []string // hosts that were never in the cluster
	lost         []string // control plane nodes that were powered off and removed, and still have their keys
	returned     []string // those that are running again
	locationDown bool
	superseded   bool    // some lost node has the data of an etcd cluster that a restore has replaced
	reached      []int64 // the revision that the backups held at the start, and after each action
	last         outcome // of the latest restore
	doing        string  // for the report of a failure
}

// run sets the cluster up, performs the actions, and restores the cluster after the loss of all control plane nodes.
func (s *soak) run(t *testing.T) {
	s.phase(t, "set up", func() { s.start(t) })
	for i, a := range s.actions {
		s.phase(t, a.name, func() {
			before := s.writer.revision()
			a.run(s, t)
			s.verify(t)
			if s.locationDown {
				s.rounds(t, s.voters...)
				if i == len(s.actions)-1 {
					return // it stays down until the nodes are lost
				}
				s.locationReturns(t)
			}
			if !a.snapshot && !s.history {
				before = s.reached[0] // nothing newer is due
			}
			s.awaitBackups(t, before)
		})
	}
	s.phase(t, "final restore", func() {
		if s.history && !s.locationDown {
			s.awaitBackups(t, s.writer.revision())
		}
		s.restoreAfterLoss(t, s.reinstalled)
		s.verify(t)
	})
}

// phase logs how long a part of the sequence takes, and ends the sequence if it has failed.
func (s *soak) phase(t *testing.T, name string, do func()) {
	begun := time.Now()
	s.doing = name
	do()
	if t.Failed() {
		t.FailNow()
	}
	t.Logf("SOAK %s: %.0f s", name, time.Since(begun).Seconds())
}

// start creates or adopts the cluster, starts the pod and the writer, and turns backups on.
func (s *soak) start(t *testing.T) {
	count, lab := s.nodes+1, hosts(0, 0) // one for the final restore
	for _, a := range s.actions {
		if count += a.hosts; a.upgrades {
			lab = lab.on(upgradeFrom)
		}
	}
	lab.configure(t)
	s.cluster = newCluster(t, "soak", count, 1)
	s.all, s.unused = s.load(t), s.controlPlanes()
	s.voters = s.take(s.nodes)
	nodes := append(slices.Clone(s.voters), s.worker())
	s.cluster.only(t, nodes...)
	if s.adopted {
		s.cluster.adopted(t, "", nodes...)
	} else {
		s.apply(t).want(t, 0)
	}
	s.connect(t)
	s.startPod(t)
	s.writer = startWriter(t, s.cluster)
	s.writer.use(s.servers(t))
	s.bucket = s.startBucketOn(t, s.server)
	s.verify(t)
	if s.history {
		s.backUpWithHistory(t, s.bucket)
	} else {
		s.backUpTo(t, s.bucket)
	}
	before := s.writer.revision()
	s.apply(t).want(t, 0)
	s.pinCA(t)
	s.awaitBackups(t, before)
}

// take returns n hosts that were never in the cluster.
func (s *soak) take(n int) (names []string) {
	names, s.unused = slices.Clone(s.unused[:n]), s.unused[n:]
	return names
}

// setVoters makes these the control plane nodes of the cluster file, and leaves the other hosts as they are.
func (s *soak) setVoters(t *testing.T, names ...string) {
	for _, name := range lists.Without(names, s.voters) {
		s.joins(t, name, spec.RoleControlPlane)
	}
	for _, name := range lists.Without(s.voters, names) {
		s.leaves(t, name)
	}
	s.voters = names
}

// servers returns the API servers of the cluster file.
func (s *soak) servers(t *testing.T) []apiServer {
	return lists.Map(s.voters, func(h string) apiServer { return apiServer{h, s.address(t, h) + ":6443"} })
}

// connect renews the administrator's kubeconfig, since the CA or the API's address may have changed.
func (s *soak) connect(t *testing.T) {
	if file := s.load(t).Spec; s.adopted && file.LoadBalancer.Kind == spec.BuiltinBalancer {
		s.shared = file.ControlPlaneEndpoint // kubeadm's certificates lack the loopback address
	} else if s.adopted {
		s.shared = s.servers(t)[0].address
	}
	s.adminFrom(t, s.voters[0])
}

// verify fails the test unless the cluster matches its file, has every write, and runs the pod.
func (s *soak) verify(t *testing.T) {
	s.nothingToDo(t)
	s.connect(t)
	s.writer.use(s.servers(t))
	if !s.adopted { // only quorate's own nodes have etcdctl
		s.oneEtcd(t, s.voters...)
	}
	s.nodesReady(t, s.worker(), append(slices.Clone(s.voters), s.worker())...)
	s.writer.awaitWrites(t)
	if _, missing := s.writer.compare(t); len(missing) > 0 {
		t.Fatalf("%d acknowledged writes are lost: %s", len(missing), abridged(missing))
	}
	s.podWorks(t)
}

// row returns the sequence's row of the report.
func (s *soak) row(number int, failed bool, took time.Duration) []any {
	result, kind, history, onto := "ok", "created", "off", "new"
	if failed {
		result, s.last = "FAIL: "+s.doing, outcome{pod: "-"}
	}
	if s.adopted {
		kind = "adopted"
	}
	if s.history {
		history = "on"
	}
	if s.reinstalled {
		onto = "reinstalled"
	}
	return []any{number, result, took.Round(time.Second), fmt.Sprintf("%s (%d)", kind, s.nodes), history, s.server.Name, s.last.acknowledged,
		s.last.reported, s.last.restored, s.last.pod, onto, strings.Join(s.names(), "; ")}
}
