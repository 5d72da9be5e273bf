//go:build lab && soak

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/lists"
)

// action is one thing that happens to a cluster. It leaves a cluster that matches its file.
type action struct {
	name     string
	run      func(*soak, *testing.T)
	hosts    int  // how many unused hosts it takes
	snapshot bool // the timer must follow it with a new snapshot
	upgrades bool // the cluster has to start at the older version
}

var (
	replaceLostNode         = action{name: "replace a lost node", run: (*soak).replaceLostNode, hosts: 1}
	removeLostNode          = action{name: "remove a lost node and shrink", run: (*soak).removeLostNode}
	lostNodeReturns         = action{name: "the lost node returns", run: (*soak).lostNodeReturns}
	rotateEncryptionKey     = action{name: "rotate the encryption key", run: (*soak).rotateEncryptionKey}
	rotateServiceAccountKey = action{name: "rotate the service account key", run: (*soak).rotateServiceAccountKey}
	rotateCAs               = action{name: "rotate the CAs", run: (*soak).rotateCAs}
	changeAddresses         = action{name: "change addresses", run: (*soak).changeAddresses, snapshot: true}
	backUpNow               = action{name: "backup now", run: (*soak).backUpNow}
	restoreEarlierRevision  = action{name: "restore to before that", run: (*soak).restoreEarlierRevision, snapshot: true}
	restoreOntoNewNode      = action{name: "restore onto a new node", run: (*soak).restoreOntoNewNode, hosts: 1, snapshot: true}
)

// applier applies the cluster file until that succeeds.
type applier struct {
	suffix string // for the action's name
	apply  func(s *soak, t *testing.T, hosts []string, flags ...string)
}

var (
	plainApply = applier{"", func(s *soak, t *testing.T, _ []string, flags ...string) { s.apply(t, flags...).want(t, 0) }}
	// About every tenth step, so that most changes take a few runs.
	killedApply       = applier{" (quorate killed)", func(s *soak, t *testing.T, _ []string, flags ...string) { s.killed(t, 10, flags...) }}
	applyWithPowerCut = applier{" (power cut)", func(s *soak, t *testing.T, hosts []string, flags ...string) {
		s.powerCut(t, hosts, flags...)
		s.finish(t, flags...)
	}}
)

// withLocationDown makes the backup location unavailable during an action.
func withLocationDown(a action) action {
	run := a.run
	a.name += " (location down)"
	a.run = func(s *soak, t *testing.T) {
		s.bucket.proxy.stop()
		s.locationDown = true
		run(s, t)
	}
	return a
}

func (s *soak) locationReturns(t *testing.T) {
	if s.locationDown {
		s.bucket.proxy.start(t)
		s.locationDown = false
	}
}

func grow(how applier) action {
	return action{name: "grow" + how.suffix, hosts: 2, run: func(s *soak, t *testing.T) {
		s.changeVoters(t, how, slices.Concat(s.voters, s.take(2)))
	}}
}

func shrink(how applier) action {
	return action{name: "shrink" + how.suffix, run: func(s *soak, t *testing.T) { s.changeVoters(t, how, []string{s.pick(s.voters)}) }}
}

func replaceNode(how applier) action {
	return action{name: "replace a node" + how.suffix, hosts: 1, run: func(s *soak, t *testing.T) {
		old := s.pick(s.voters)
		s.changeVoters(t, how, slices.Concat(s.voters, s.take(1))) // first, because the file must keep a host that has etcd's data
		s.changeVoters(t, how, without(s.voters, old))
	}}
}

// changeVoters adds and removes running control plane nodes, while clients check that the API stays linearizable.
func (s *soak) changeVoters(t *testing.T, how applier, voters []string) {
	if s.load(t).Spec.LoadBalancer.Kind != spec.BuiltinBalancer { // an adopted cluster's clients know only its first node
		s.edit(t, func(f *spec.Cluster) {
			f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = s.all.Spec.ControlPlaneEndpoint, spec.LoadBalancer{Kind: spec.BuiltinBalancer}
		})
		s.apply(t).want(t, 0)
		s.connect(t)
	}
	before, servers, clients := s.voters, s.servers(t), s.startClients(t)
	s.setVoters(t, voters...)
	s.writer.use(append(servers, s.servers(t)...))
	how.apply(s, t, slices.Concat(before, voters))
	clients.stop(t)
	if s.adopted {
		s.networked(t, append(slices.Clone(voters), s.worker())...)
	} else {
		s.cleaned(t, lists.Without(before, voters)...)
	}
}

func repairFault(how applier) action {
	return action{name: "repair a fault" + how.suffix, run: func(s *soak, t *testing.T) {
		f, clients := s.fault(), s.startClients(t)
		t.Logf("%s: %s %s", f.host, f.kind, f.what)
		s.on(t, f.host, f.script)
		how.apply(s, t, s.voters, s.outageFlag()...)
		clients.stop(t)
	}}
}

// outageFlag accepts the restart of the only control plane node.
func (s *soak) outageFlag(flags ...string) []string {
	if len(s.voters) == 1 {
		return append(flags, "--accept-outage")
	}
	return flags
}

func (s *soak) replaceLostNode(t *testing.T) {
	s.loseNode(t, func(others []string) []string { return append(others, s.take(1)...) })
}

func (s *soak) removeLostNode(t *testing.T) {
	s.loseNode(t, func(others []string) []string { return others[:1] })
}

// loseNode powers a node off, changes the control plane nodes, and gives up on cleaning the lost one.
func (s *soak) loseNode(t *testing.T, voters func(others []string) []string) {
	lost, clients := s.pick(s.voters), s.startClients(t)
	s.power(t, lost, false)
	s.lost = append(s.lost, lost)
	s.setVoters(t, voters(without(s.voters, lost))...)
	s.writer.use(s.servers(t))
	s.apply(t).want(t, 1).says(t, "quorate forget "+lost)
	run(t, s.dir, "forget", lost, "--yes", "-f", s.File).want(t, 0)
	clients.stop(t)
}

// lostNodeReturns powers a lost node on, and has its timer upload the keys that it had.
func (s *soak) lostNodeReturns(t *testing.T) {
	host, begun, at := s.lost[0], time.Now().Truncate(time.Second), layout.Quorate().Keep
	s.power(t, host, true)
	s.returned = append(s.returned, host)
	// Without its record of uploads, the timer acts as it would after an absence of some hours.
	s.on(t, host, `systemctl stop quorate-keep; rm "$1"`, at.Uploads)
	eventually(t, host+" uploads its keys", func() error {
		s.rounds(t, host)
		var report agent.Report
		if err := json.Unmarshal([]byte(s.on(t, host, `cat "$1"`, at.Report)), &report); err != nil {
			return err
		}
		if report.Backup.Keys.Before(begun) {
			return fmt.Errorf("its report is %+v", report)
		}
		return nil
	})
	// Its kubelet registers again if the cluster still accepts it, which plan reports. Its timer goes on running.
	s.on(t, host, `systemctl stop kubelet`)
	s.kubectl(t, s.worker(), "delete", "node", host, "--ignore-not-found")
}

// rotateKeys runs a rotation, which must not use a key that the location lacks.
func (s *soak) rotateKeys(t *testing.T, args ...string) {
	if s.locationDown {
		s.rotate(t, s.outageFlag(args...)...).want(t, 1).says(t, "is not used yet")
		s.locationReturns(t)
	}
	s.rotate(t, s.outageFlag(args...)...).want(t, 0)
}

func (s *soak) rotateEncryptionKey(t *testing.T) {
	if s.adopted { // its first rotation switches encryption on
		s.edit(t, func(f *spec.Cluster) { f.Spec.Encryption.Provider = "secretbox" })
	}
	s.rotateKeys(t, "encryption-key")
}

func (s *soak) rotateServiceAccountKey(t *testing.T) {
	s.rotateKeys(t, "service-account-key")
	// New pods get tokens of the new key, for which running ones would take most of an hour.
	s.kubectl(t, s.worker(), "delete", "pods", "--all-namespaces", "--selector=tier!=control-plane", "--grace-period=1", "--wait=false")
	s.rotateKeys(t, "service-account-key", "--now")
}

func (s *soak) rotateCAs(t *testing.T) { s.rotateKeys(t, "ca", "--now", "--restart-pods") }

// changeAddresses moves all control plane nodes at once.
func (s *soak) changeAddresses(t *testing.T) {
	s.renumber(t, 100, s.voters...)
	s.editAddresses(t)
	s.rescan(t, s.voters...)
	s.writer.use(s.servers(t))
	s.apply(t, "--accept-outage").want(t, 0)
}

func upgrade(how applier) action {
	return action{name: "upgrade" + how.suffix, snapshot: true, upgrades: true, run: func(s *soak, t *testing.T) {
		s.version(t, upgradeTo)
		how.apply(s, t, s.voters, s.outageFlag()...)
	}}
}

func (s *soak) backUpNow(t *testing.T) {
	before := s.writer.revision()
	run(t, s.dir, "backup", "now", "-f", s.File).want(t, 0)
	if held := s.listed(t); held < before {
		t.Fatalf("etcd was at revision %d before the command, and the backups end at %d", before, held)
	}
}
