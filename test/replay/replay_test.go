package replay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/zstd"

	"quorate.dev/quorate/internal/check/doctor"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/ops/status"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/testenv"
)

func read(t *testing.T) (r recording) {
	t.Helper()
	file, err := os.Open(recordingFile)
	testenv.Check(t, err)
	defer file.Close()
	plain, err := zstd.NewReader(file)
	testenv.Check(t, err)
	defer plain.Close()
	testenv.Check(t, json.NewDecoder(plain).Decode(&r))
	return r
}

// outcome is what plan, status and doctor make of a snapshot.
type outcome struct {
	plan   plan.Plan
	status status.Status
	doctor doctor.Report
}

// replay replays a snapshot at the time of its recording, with lines added to the spec of the cluster file.
func replay(t *testing.T, state, addedSpec string) outcome {
	return replayLater(t, state, addedSpec, 0)
}

func replayLater(t *testing.T, state, addedSpec string, after time.Duration) (o outcome) {
	r := read(t)
	s := r.Snapshots[state].rekeyed(t)
	diagnosed := map[model.HostID]host.Host{}
	for id, h := range s.Hosts {
		diagnosed[id] = responding(id, h.Doctor, h.Err)
	}
	t.Setenv("KUBECONFIG", os.DevNull)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(s.At) + after)
		ob := r.observe(t, s, addedSpec)
		o = judge(ob)
		o.doctor = doctor.Gather(t.Context(), ob, diagnosed, nil).Judge(o.status.Down(), o.status.Unknown)
	})
	t.Logf("plan:\n%s\nstatus:\n%s\ndoctor:\n%s", o.plan.Text(), o.status.Text(), o.doctor.Text())
	return o
}

// rekeyed gives a snapshot that was just read new keys in place of the removed ones.
func (s snapshot) rekeyed(t *testing.T) snapshot {
	rekey := rekeyer(t)
	for _, h := range s.Hosts {
		for _, sections := range []map[string]string{h.Inspect, h.Doctor} {
			for name, text := range sections {
				sections[name] = rekey(text)
			}
		}
	}
	return s
}

// observe observes a snapshot, with lines added to the spec of the cluster file.
func (r recording) observe(t *testing.T, s snapshot, addedSpec string) *observe.Observation {
	file, arts := r.load(t, r.File+addedSpec)
	ob := &observe.Observation{Facts: map[model.HostID]inspect.Facts{}, Etcd: s.Etcd.EtcdView, API: s.API.APIView}
	ob.Etcd.Err, ob.API.Err = failure(s.Etcd.Err), failure(s.API.Err)
	g, err := goal.Build(file, arts, nil)
	testenv.Check(t, err)
	for id, h := range s.Hosts {
		ob.Facts[id] = inspect.Probe(t.Context(), responding(id, h.Inspect, h.Err), g, id, limits.Probe)
	}
	observe.Verify(g, ob.Facts, nil)
	ob.Goal, err = goal.Build(file, arts, observe.Traits(file, ob.Facts, ob.API.Nodes))
	testenv.Check(t, err)
	ob.Supersede()
	ob.Assemble(time.Now())
	return ob
}

func judge(ob *observe.Observation) (o outcome) {
	o.plan = plan.Make(ob.Have, ob.Goal.Want, step.Rules())
	o.status = status.Of(ob, &o.plan, "", time.Now())
	return o
}

// responding is a host that responds to any script with the recorded sections.
func responding(id model.HostID, sections map[string]string, unreachable string) host.Host {
	var parts []string
	for name, text := range sections {
		if name == "now" {
			continue // the clock offset would be the time that recording took
		}
		parts = append(parts, name, text)
	}
	h := hosttest.New(string(id))
	h.Handle(func(_ context.Context, _ host.Cmd, script []byte) (host.Result, error) {
		if unreachable != "" {
			return host.Result{}, fmt.Errorf("%s: %w", unreachable, host.ErrUnreachable)
		}
		return hosttest.Framed(script, parts...)
	})
	return h
}

func failure(message string) error {
	if message == "" {
		return nil
	}
	return errors.New(message)
}

// stages lists, for each stage that has any, the hosts of the steps whose kind starts with a prefix.
func (o outcome) stages(prefix string) (stages [][]model.HostID) {
	for _, stage := range o.plan.Stages {
		var hosts []model.HostID
		for _, s := range stage.Steps {
			if strings.HasPrefix(s.About().Kind, prefix) {
				hosts = append(hosts, s.About().Host)
			}
		}
		if hosts != nil {
			stages = append(stages, hosts)
		}
	}
	return stages
}

// blamed lists the hosts on which doctor finds a cause.
func (o outcome) blamed() (hosts []string) {
	for _, c := range o.doctor.Causes {
		hosts = append(hosts, c.Host)
	}
	return slices.Compact(hosts)
}

func expect(t *testing.T, what string, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("%s: got %v, want %s", what, got, want)
	}
}

func TestHealthy(t *testing.T) {
	o := replay(t, "healthy", "")
	expect(t, "the plan is empty", o.plan.Empty(), "true")
	expect(t, "problems", o.status.Problems, "[]")
	expect(t, "voters", o.status.Voters, "3")
	expect(t, "serving", o.status.Serving, "[cp1 cp2 cp3]")
	expect(t, "single points of failure", o.status.Fatal, "[]")
	expect(t, "causes", o.doctor.Causes, "[]")
}

func TestChangedFlagRestartsOneAPIServerAtATime(t *testing.T) {
	o := replay(t, "healthy", "  components: {kube-apiserver: {extraArgs: {event-ttl: 2h}}}\n")
	expect(t, "API server restarts", o.stages("run-kube-apiserver"), "[[cp1] [cp2] [cp3]]")
	expect(t, "all restarts", o.stages("run-"), "[[cp1] [cp2] [cp3]]")
	expect(t, "safe", o.plan.Risk() == plan.Safe, "true")
}

func TestStoppedAPIServer(t *testing.T) {
	o := replay(t, "apiserver-stopped", "")
	expect(t, "API server starts", o.stages("run-kube-apiserver"), "[[cp2]]")
	expect(t, "hosts with steps", slices.Compact(slices.Concat(o.stages("")...)), "[cp2]")
	expect(t, "healthy", o.status.Healthy, "false")
	expect(t, "serving", o.status.Serving, "[cp1 cp3]")
	expect(t, "unknown", o.status.Unknown, "[]")
	expect(t, "blamed", o.blamed(), "[cp2]")
}

func TestUnreachableHost(t *testing.T) {
	o := replay(t, "host-off", "")
	expect(t, "steps", o.stages(""), "[]")
	expect(t, "quorum", o.status.Quorum, "true")
	expect(t, "serving", o.status.Serving, "[cp1 cp3]")
	expect(t, "single points of failure", o.status.Fatal, "[cp1 cp3]")
	expect(t, "cp2 is reported as unknown", strings.Contains(fmt.Sprint(o.status.Unknown), "cp2"), "true")
	expect(t, "blamed", o.blamed(), "[]")
}

func TestLostQuorum(t *testing.T) {
	o := replay(t, "quorum-lost", "")
	expect(t, "etcd is started or waited for", o.stages("run-etcd"), "[[cp1 cp3]]")
	expect(t, "members removed", o.stages("remove-member"), "[]")
	expect(t, "quorum", o.status.Quorum, "false")
	expect(t, "serving", o.status.Serving, "[]")
	expect(t, "doctor blames cp3", slices.Contains(o.blamed(), "cp3"), "true")
}
