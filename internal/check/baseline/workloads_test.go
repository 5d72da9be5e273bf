package baseline

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

// fakeCluster has the nodes a, b and c, and a pod of one owner on each. The stage disrupts a.
type fakeCluster struct {
	pods    []*corev1.Pod
	nodes   map[model.HostID]node
	leaving []model.HostID
	owner   string // its fields, or "" if it has been deleted
}

func newFakeCluster(kind string) *fakeCluster {
	c := &fakeCluster{nodes: map[model.HostID]node{}, owner: `"spec": {"replicas": 3}`}
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: kind, Name: "db", UID: "owner", Controller: new(true)}
	if kind == "Cluster" {
		owner.APIVersion = "example.com/v1"
	}
	for i, id := range []string{"a", "b", "c"} {
		c.setNode(model.HostID(id), "True", "first")
		c.pods = append(c.pods, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("db-", 2-i), UID: types.UID(id),
				OwnerReferences: []metav1.OwnerReference{owner}},
			Spec: corev1.PodSpec{NodeName: id, RestartPolicy: corev1.RestartPolicyAlways},
			Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
				ContainerStatuses: []corev1.ContainerStatus{{ContainerID: id}}},
		})
	}
	return c
}

func (c *fakeCluster) setNode(id model.HostID, ready, boot string) {
	var n node
	n.Status.Conditions = []condition{{Type: "Ready", Status: ready}}
	n.Status.NodeInfo.BootID = boot
	c.nodes[id] = n
}

func (c *fakeCluster) after(events []event) cluster {
	for _, happen := range events {
		happen(c)
	}
	now := cluster{nodes: maps.Clone(c.nodes), pods: map[types.UID][]pod{}, leaving: c.leaving}
	for _, p := range c.pods {
		now.add(p)
	}
	return now
}

func (c *fakeCluster) get(context.Context, string, map[string]string) ([]byte, error) {
	if c.owner == "" {
		return nil, fs.ErrNotExist
	}
	return []byte(`{"metadata": {"uid": "owner"}, ` + c.owner + "}"), nil
}

type event func(*fakeCluster)

const onA, onB = 0, 1

func unready(i int) event {
	return func(c *fakeCluster) { c.pods[i].Status.Conditions[0].Status = corev1.ConditionFalse }
}
func ready(i int) event {
	return func(c *fakeCluster) { c.pods[i].Status.Conditions[0].Status = corev1.ConditionTrue }
}
func replaced(i int) event         { return func(c *fakeCluster) { c.pods[i].UID += "-new" } }
func ownerHas(fields string) event { return func(c *fakeCluster) { c.owner = fields } }
func nodeFails(id model.HostID) event {
	return func(c *fakeCluster) { c.setNode(id, "Unknown", "first") }
}

func evicted(c *fakeCluster)     { c.pods = c.pods[1:] }
func terminating(c *fakeCluster) { c.pods[onA].DeletionTimestamp = new(metav1.Now()) }
func rebooted(c *fakeCluster)    { c.setNode("a", "True", "second") }
func restarted(c *fakeCluster)   { c.pods[onA].Status.ContainerStatuses[0].ContainerID = "new" }
func nodeRemoved(c *fakeCluster) { c.leaving = []model.HostID{"a"} }
func runsOnce(c *fakeCluster)    { c.pods[onA].Spec.RestartPolicy = corev1.RestartPolicyNever }
func newRevision(c *fakeCluster) {
	c.pods[onA].Labels = map[string]string{appsv1.ControllerRevisionHashLabelKey: "2"}
}

func unschedulable(c *fakeCluster) {
	c.pods[onA].Spec.NodeName = ""
	c.pods[onA].Status.Conditions = []corev1.PodCondition{{Reason: corev1.PodReasonUnschedulable}}
}

func keepsExiting(c *fakeCluster) {
	c.pods[onA].Status.ContainerStatuses[0].RestartCount = 5
	c.pods[onA].Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{}
}

func TestWorkloads(t *testing.T) {
	const scaled, movable, every = "ReplicaSet StatefulSet", "ReplicaSet StatefulSet Cluster", "ReplicaSet StatefulSet DaemonSet Cluster"
	for name, tc := range map[string]struct {
		kinds         string
		before, after []event
		lost          bool
	}{
		"the replacement is ready":     {kinds: every, after: []event{replaced(onA)}},
		"the replacement is not ready": {kinds: every, after: []event{replaced(onA), unready(onA)}, lost: true},
		"the replacement has no node":  {kinds: movable, after: []event{replaced(onA), unschedulable}, lost: true},
		"there is no replacement":      {kinds: scaled, after: []event{evicted}, lost: true},
		"a daemon is missing": {kinds: "DaemonSet", after: []event{evicted, ownerHas(`"status": {"desiredNumberScheduled": 1}`)},
			lost: true},
		"the pod is terminating":            {kinds: every, after: []event{terminating}, lost: true},
		"the status predates the reboot":    {kinds: every, after: []event{rebooted}, lost: true},
		"the pod is back after it":          {kinds: every, after: []event{rebooted, restarted}},
		"a pod elsewhere fails":             {kinds: every, after: []event{unready(onB)}, lost: true},
		"the stage's node fails":            {kinds: every, after: []event{unready(onA), nodeFails("a")}, lost: true},
		"a restart elsewhere hides nothing": {kinds: every, after: []event{replaced(onB), unready(onA)}, lost: true},

		"another node fails":        {kinds: every, after: []event{unready(onB), nodeFails("b")}},
		"a Job ends":                {kinds: "Job", before: []event{runsOnce}, after: []event{unready(onA)}},
		"it is scaled down":         {kinds: every, after: []event{evicted, ownerHas(`"spec": {"replicas": 2}`)}},
		"it is deleted":             {kinds: every, after: []event{evicted, ownerHas("")}},
		"a rollout fails elsewhere": {kinds: every, after: []event{replaced(onB), unready(onB)}},
		"a rollout fails here":      {kinds: "DaemonSet", after: []event{replaced(onA), newRevision, unready(onA)}},
		"it was not ready":          {kinds: every, before: []event{unready(onA)}},
		"it was crash-looping":      {kinds: every, before: []event{keepsExiting}, after: []event{unready(onA)}},
		"a standby takes over":      {kinds: every, before: []event{unready(onB)}, after: []event{unready(onA), ready(onB)}},

		"a daemon goes with its node":   {kinds: "DaemonSet", after: []event{nodeRemoved, unready(onA)}},
		"a smaller cluster has no room": {kinds: movable, after: []event{nodeRemoved, replaced(onA), unschedulable}},
		"not even for the last replica": {kinds: movable, before: []event{unready(onB), unready(2)},
			after: []event{nodeRemoved, replaced(onA), unschedulable}, lost: true},
	} {
		for kind := range strings.FieldsSeq(tc.kinds) {
			c, stage := newFakeCluster(kind), []model.HostID{"a"}
			var stored workloads
			testenv.Check(t, json.Unmarshal(testenv.Must(json.Marshal(noteWorkloads(c.after(tc.before), stage, nil))), &stored))

			lost := new(Checker).unaccepted(stored.lost(t.Context(), c.get, c.after(tc.after), stage))

			if (len(lost) > 0) != tc.lost {
				t.Errorf("%s, %s: got %v", name, kind, lost)
			}
		}
	}
}

func TestOnlyTheNamedLossIsAccepted(t *testing.T) {
	c, stage := newFakeCluster("StatefulSet"), []model.HostID{"a"}
	before := noteWorkloads(c.after(nil), stage, nil)
	lost := before.lost(t.Context(), c.get, c.after([]event{evicted}), stage)

	testenv.Contains(t, LostError{Problems: lost}.Error(), "db-2 has not been replaced", "--accept-loss statefulset/shop/db")
	for name, want := range map[string]bool{"statefulset/shop/db": true, All: true, "statefulset/shop": false, "": false} {
		if got := len((&Checker{Accepted: []string{name}}).unaccepted(lost)) == 0; got != want {
			t.Errorf("%q: got %t", name, got)
		}
	}
}

func TestOnlyWhatWorkedCanBeLost(t *testing.T) {
	before := results{"fails": "", "deleted": "", "broken": "down"}
	b := &Baseline{Working: map[string][]string{"p": before.working(), "silent": {"x"}}}
	now := survey{probes: []probe{
		{name: "p", results: results{"fails": "down", "broken": "down", "new": "down"}},
		{name: "silent", err: errors.New("timeout")},
		{name: "never queried", err: errors.New("timeout")},
	}}

	if got := fmt.Sprint(new(Checker).losses(t.Context(), b, now)); got != "[fails: down silent: could not be checked: timeout]" {
		t.Error(got)
	}
}

func TestReplicaThatWaitsForACordonedNode(t *testing.T) {
	c, stage := newFakeCluster("StatefulSet"), []model.HostID{"a"}
	before := noteWorkloads(c.after(nil), stage, nil)
	lost := before.lost(t.Context(), c.get, c.after([]event{replaced(onA), unschedulable}), stage)

	for id, want := range map[model.HostID]int{"a": 0, "b": 1} {
		if got := (&Checker{Cordoned: []model.HostID{id}}).unaccepted(lost); len(got) != want {
			t.Errorf("with %s cordoned: got %v", id, got)
		}
	}
}
