package health

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) string {
	return `"` + now.Add(-d).Format("2006-01-02T15:04:05.000000Z") + `"`
}

// observed returns a cluster whose node w1 is ready and w2 is not, with a scheduler on cp1.
func observed(scheduler service.State) *observe.Observation {
	facts := inspect.Facts{Services: map[model.Component]service.State{model.Scheduler: scheduler}}
	return &observe.Observation{Have: steptest.Made("cp1", "w1"), Facts: map[model.HostID]inspect.Facts{"cp1": facts},
		API: observe.APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{"w1": {Ready: true}, "w2": {},
			"rebooted": {Ready: true, ReadySince: now}}},
		Goal: &goal.Goal{File: &spec.Cluster{}, Want: steptest.Made("cp1", "w1"), Hosts: map[model.HostID]*goal.Host{"cp1": {}}}}
}

// query serves the items of each resource, and returns the report as one line for each entry.
func query(t *testing.T, ob *observe.Observation, items func(resource string) string) (r Report, text string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		get := func(_ context.Context, at string, _ map[string]string) ([]byte, error) {
			return []byte(`{"items": [` + items(path.Base(at)) + `]}`), nil
		}
		r = Query(t.Context(), ob, nil, get, kubeapi.ListPodsOnce(t.Context(), get, ""), now)
	})
	return r, describe(r)
}

func describe(r Report) string {
	lines := lists.Map(r.Problems, func(f finding.Finding) string { return f.Check + ": " + f.Located() })
	lines = append(lines, lists.Map(r.Notes, func(note string) string { return "note: " + note })...)
	return strings.Join(append(lines, r.Unknown...), "\n")
}

func deployment(namespace string, ready, wanted int, conditions string) string {
	return fmt.Sprintf(`{"metadata": {"namespace": %q, "name": "dns"}, "status": {"readyReplicas": %d, "conditions": [%s]},
		"spec": {"replicas": %d, "selector": {"matchLabels": {"k8s-app": "kube-dns"}},
		"template": {"metadata": {"labels": {"k8s-app": "kube-dns"}}}}}`, namespace, ready, conditions, wanted)
}

func unreadyPod(node string, since time.Duration, waiting string) string {
	return fmt.Sprintf(`{"metadata": {"name": "p", "labels": {"k8s-app": "kube-dns"}}, "spec": {"nodeName": %q},
		"status": {"conditions": [{"type": "Ready", "status": "False", "lastTransitionTime": %s}],
		"containerStatuses": [{"state": {"waiting": {"reason": %q}}}]}}`, node, ago(since), waiting)
}

func TestWorkloads(t *testing.T) {
	const (
		system    = "kube-system"
		creating  = "ContainerCreating"
		overQuota = `{"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate", "message": "exceeded quota"}`
		half      = "the Deployment kube-system/dns has 1 of 2 pods ready"
		none      = "the Deployment kube-system/dns has 0 of 2 pods ready"
	)
	for name, c := range map[string]struct{ deployments, pods, want string }{
		"ready":    {deployment(system, 2, 2, ""), "", ""},
		"starting": {deployment(system, 0, 2, ""), unreadyPod("w1", time.Second, creating), "note: " + none + ": p is not ready"},
		"stuck": {deployment(system, 1, 2, ""), unreadyPod("w1", time.Minute, creating),
			"cluster-service: w1: " + half + ": p is not ready"},
		"crashing": {deployment(system, 1, 2, ""), unreadyPod("w1", time.Second, "CrashLoopBackOff"),
			"cluster-service: w1: " + half + ": p is in state CrashLoopBackOff"},
		"its kubelet has just started": {deployment(system, 1, 2, ""), unreadyPod("rebooted", time.Hour, "CreateContainerConfigError"),
			"note: " + half + ": p is in state CreateContainerConfigError"},
		"crashes on a new node": {deployment(system, 1, 2, ""), unreadyPod("rebooted", time.Second, "CrashLoopBackOff"),
			"note: " + half + ": p is in state CrashLoopBackOff"},
		"all crash on a new node": {deployment(system, 0, 2, ""), unreadyPod("rebooted", time.Second, "CrashLoopBackOff"),
			"cluster-service: rebooted: " + none + ": p is in state CrashLoopBackOff"},
		"cannot start": {deployment(system, 1, 2, ""), unreadyPod("w1", time.Minute, "CreateContainerConfigError"),
			"cluster-service: w1: " + half + ": p is in state CreateContainerConfigError"},
		"a spare has no node": {deployment(system, 1, 2, ""), unreadyPod("", 40*time.Second, creating), "note: " + half + ": p has no node"},
		"a spare's node has gone": {deployment(system, 1, 2, ""), unreadyPod("w2", time.Hour, creating),
			"note: " + half + ": p is not ready"},
		"its only node has gone": {deployment(system, 0, 2, ""), unreadyPod("w2", time.Hour, creating),
			"cluster-service: w2: " + none + ": p is not ready"},
		"its node has returned": {deployment(system, 0, 2, ""), unreadyPod("rebooted", time.Hour, creating),
			"note: " + none + ": p is not ready"},
		"being replaced": {deployment(system, 0, 2, ""),
			`{"metadata": {"labels": {"k8s-app": "kube-dns"}, "deletionTimestamp": ` + ago(time.Second) + `}}`, "note: " + none},
		"no pods": {deployment(system, 0, 2, ""), "", "cluster-service: " + none + ", and no pod that is starting"},
		"rejected": {deployment(system, 0, 2, overQuota), "",
			"pod-creation: " + none + ", and the last attempt to create one failed: exceeded quota"},
		"scaled to 0": {deployment(system, 0, 0, ""), "", "dns: the Deployment kube-system/dns of cluster DNS is scaled to 0"},
		"replaced":    {deployment(system, 0, 0, "") + "," + deployment(system, 1, 1, ""), "", ""},
		"an application": {deployment("shop", 0, 2, overQuota), "",
			"note: applications that lack ready pods: shop/dns (0 of 2; exceeded quota)"},
	} {
		t.Run(name, func(t *testing.T) {
			items := map[string]string{"deployments": c.deployments, "pods": c.pods}
			got := checker{ob: observed(service.State{}), now: now}
			got.get = func(_ context.Context, at string, _ map[string]string) ([]byte, error) {
				return []byte(`{"items": [` + items[path.Base(at)] + `]}`), nil
			}
			testenv.Check(t, got.workloads(t.Context()))

			if text := describe(got.Report); text != c.want {
				t.Errorf("got  %s\nwant %s", text, c.want)
			}
		})
	}
}

func TestLeaders(t *testing.T) {
	const leaderless = "leader: cp1: kube-scheduler is running, but none leads: its Lease was last renewed 1m0s ago"
	running := service.State{Up: true, Since: time.Hour, Argv: []string{"kube-scheduler", "--leader-elect"}}
	unelected := service.State{Up: true, Since: time.Hour, Argv: []string{"kube-scheduler", "--leader-elect=false"}}

	for name, c := range map[string]struct {
		scheduler     service.State
		first, second time.Duration // the Lease's age when it is read
		want          string
	}{
		"renewed":                    {running, time.Second, time.Second, ""},
		"expired":                    {running, time.Minute, time.Minute, leaderless},
		"the holder's clock is late": {running, time.Minute, 55 * time.Second, ""},
		"just started":               {service.State{Up: true, Since: 10 * time.Second}, time.Minute, time.Minute, ""},
		"down":                       {service.State{}, time.Minute, time.Minute, ""},
		"election is off":            {unelected, time.Minute, time.Minute, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var reads atomic.Int32
			_, got := query(t, observed(c.scheduler), func(resource string) string {
				if resource != "leases" {
					return ""
				}
				if reads.Add(1) == 1 {
					return schedulerLease(c.first)
				}
				return schedulerLease(c.second)
			})
			if got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestLeaseOfAComponentThatNoHostHas(t *testing.T) {
	for age, want := range map[time.Duration]string{
		time.Second: "",
		time.Minute: "leader: no host is known to run kube-scheduler, and its Lease was last renewed 1m0s ago",
	} {
		ob := observed(service.State{})
		ob.Goal.Want.Edit("cp1", func(h *model.Host) { h.Components[model.Scheduler].Running = model.Is("") })

		_, got := query(t, ob, func(resource string) string { return map[string]string{"leases": schedulerLease(age)}[resource] })
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestLeaseMayStayExpiredAfterAnOutageOfTheAPI(t *testing.T) {
	ob := observed(service.State{Up: true, Since: time.Hour})
	ob.Facts["cp1"].Services[model.APIServer] = service.State{Up: true, Since: 10 * time.Second}

	_, got := query(t, ob, func(resource string) string { return map[string]string{"leases": schedulerLease(time.Hour)}[resource] })
	if got != "" {
		t.Error(got)
	}
}

func schedulerLease(age time.Duration) string {
	return `{"metadata": {"name": "kube-scheduler"}, "spec": {"leaseDurationSeconds": 15, "renewTime": ` + ago(age) + `}}`
}

func TestAdvisesApplyOnlyIfItRestartsTheComponent(t *testing.T) {
	ob := observed(service.State{Up: true, Since: time.Hour})
	items := func(resource string) string {
		return map[string]string{"leases": schedulerLease(time.Minute)}[resource]
	}
	if r, _ := query(t, ob, items); r.Problems[0].ByApply {
		t.Error(r.Problems[0])
	}

	ob.Have.Edit("cp1", func(h *model.Host) {
		h.Components[model.Scheduler].Running = model.Is("earlier").Because("its kubeconfig has changed")
	})
	r, _ := query(t, ob, items)
	testenv.Contains(t, r.Problems[0].String(), "its kubeconfig has changed", "run `quorate apply`")
}

func TestIdleControllersAndAPIServices(t *testing.T) {
	pod := func(age time.Duration, scheduler, status string) string {
		return `{"metadata": {"namespace": "shop", "name": "p", "creationTimestamp": ` + ago(age) + `},
			"spec": {"schedulerName": "` + scheduler + `"}, "status": {` + status + `}}`
	}
	apiService := func(age time.Duration) string {
		return `{"metadata": {"name": "a"}, "status": {"conditions": [{"type": "Available", "status": "False", "message": "gone",
			"lastTransitionTime": ` + ago(age) + `}]}}`
	}
	const waiting = "note: pods that have waited over a minute for a node: shop/p"

	for name, c := range map[string]struct{ resource, items, want string }{
		"new pod": {"pods", pod(time.Second, "default-scheduler", ""), ""},
		"ignored pod": {"pods", pod(time.Hour, "default-scheduler", ""),
			"controller: no scheduler has acted on the pod shop/p, which was created 1h0m0s ago"},
		"no room":           {"pods", pod(time.Hour, "default-scheduler", `"conditions": [{"type": "PodScheduled"}]`), waiting},
		"another scheduler": {"pods", pod(time.Hour, "batch", ""), waiting},
		"ignored change": {"replicasets", `{"metadata": {"namespace": "shop", "name": "r", "generation": 2}}`,
			"controller: the replicaset controller has not processed the latest change to shop/r"},
		"rejected ReplicaSet": {"deployments",
			`{"metadata": {"generation": 2}, "status": {"conditions": [{"reason": "ReplicaSetCreateError", "message": "exceeded quota"}]}}`, ""},
		"API is starting": {"apiservices", apiService(time.Second), "note: the APIService a has been unavailable for less than 30s: gone"},
		"API is down": {"apiservices", apiService(time.Hour),
			"api-service: the APIService a is unavailable, which keeps namespaces from being deleted: gone"},
	} {
		t.Run(name, func(t *testing.T) {
			_, got := query(t, observed(service.State{}), func(resource string) string { return map[string]string{c.resource: c.items}[resource] })
			if got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestFailedQueryIsNoProblem(t *testing.T) {
	refuse := func(context.Context, string, map[string]string) ([]byte, error) { return nil, errors.New("refused") }
	r := Query(t.Context(), observed(service.State{}), nil, refuse, kubeapi.ListPodsOnce(t.Context(), refuse, ""), now)

	if len(r.Problems) > 0 {
		t.Error(r.Problems)
	}
	testenv.Contains(t, describe(r), "workloads could not be checked: refused", "Leases could not be checked")
}
