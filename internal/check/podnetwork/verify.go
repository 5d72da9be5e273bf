package podnetwork

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	// requestLimit outlasts the minute in which Services still route to a node that has just failed.
	requestLimit = 90 * time.Second
	// peerLimit is how long to wait for a pod on an unchanged node.
	peerLimit   = 20 * time.Second
	reportEvery = 10 * time.Second
)

// verification is a run of Verify.
type verification struct {
	Cluster
	pods    map[model.HostID]corev1.Pod
	refused map[model.HostID]string // why a node cannot have a test pod

	hasPolicies bool // a request has failed, and the network plugin has policies
}

// Verify starts a test pod on each of the given nodes, and on other nodes as peers, and repeats the check until the nodes pass or time
// runs out. It reports progress through waiting; if that is nil, it retries only while the pods are starting. It deletes the pods before
// it returns.
func (c Cluster) Verify(ctx context.Context, ids []model.HostID, waiting func(what string)) (_ []Result, err error) {
	defer func() { err = errors.Join(err, c.removeTestObjects(ctx)) }()
	v := verification{Cluster: c, pods: map[model.HostID]corev1.Pod{}, refused: map[model.HostID]string{}}
	var done []Result
	clock := startRetryClock()
	for told := time.Now(); ; {
		results, err := v.round(ctx, ids)
		if waiting != nil {
			clock.allowForPulls(results)
		}
		elapsed := clock.elapsed()
		again := func(r Result) bool { return r.worthRetrying(elapsed, waiting != nil) }
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err != nil && (elapsed > requestLimit || waiting == nil):
			return nil, err
		case err != nil:
		case !slices.ContainsFunc(results, again):
			done = append(done, results...)
			slices.SortFunc(done, func(a, b Result) int { return strings.Compare(string(a.Node), string(b.Node)) })
			return done, nil
		default:
			done = append(done, lists.Where(results, func(r Result) bool { return !again(r) })...)
			results = lists.Where(results, again)
			ids = lists.Map(results, func(r Result) model.HostID { return r.Node })
		}
		if waiting != nil && time.Since(told) > reportEvery {
			waiting(obstacle(results, err))
			told = time.Now()
		}
		wait.Sleep(ctx, min(elapsed/10, 3*time.Second))
	}
}

// retryClock measures the time that counts against the limits of Verify.
type retryClock struct {
	begun, giveUpPulls time.Time
}

func startRetryClock() retryClock {
	return retryClock{begun: time.Now(), giveUpPulls: time.Now().Add(limits.Stretch(limits.WholePull))}
}

// allowForPulls holds the clock at peerLimit while a pod that the network needs is pulling its image.
func (c *retryClock) allowForPulls(results []Result) {
	isPulling := slices.ContainsFunc(results, func(r Result) bool { return r.pulling })
	if isPulling && time.Now().Before(c.giveUpPulls) {
		c.begun = time.Now().Add(-min(time.Since(c.begun), limits.Stretch(peerLimit)))
	}
}

func (c *retryClock) elapsed() time.Duration {
	return time.Since(c.begun) / time.Duration(limits.Factor())
}

func (r Result) worthRetrying(elapsed time.Duration, patient bool) bool {
	switch {
	case r.permanent:
		return false
	case !patient:
		return r.starting && elapsed < peerLimit
	case r.Failed() && r.starting:
		return elapsed < limits.NodeStart
	case r.Failed():
		return elapsed < requestLimit
	}
	return (r.starting || len(r.Unknown) > 0 && !r.unreachable) && elapsed < peerLimit
}

func obstacle(results []Result, err error) string {
	if err != nil {
		return err.Error()
	}
	for _, r := range results {
		if len(r.Problems) > 0 {
			return string(r.Node) + ": " + r.Problems[0].Problem
		}
	}
	return string(results[0].Node) + ": " + strings.Join(slices.Concat(results[0].Unknown, results[0].Skipped), "; ")
}

// round checks the given nodes once.
func (v *verification) round(ctx context.Context, ids []model.HostID) (results []Result, err error) {
	o, err := v.read(ctx)
	if err != nil {
		return nil, err
	}
	explain := func(p corev1.Pod) string { return v.explain(ctx, p) }
	var nodes []*node
	for _, id := range ids {
		if object, r := v.admit(o, id); r != nil {
			if kubeapi.StatusOf(object).Why == kubeapi.NoPlugin {
				o.findCause(r, explain)
			}
			results = append(results, *r)
		} else {
			nodes = append(nodes, &node{id: id, object: object})
		}
	}
	wanted := len(nodes)
	if wanted == 0 {
		return results, nil
	}
	size := 3 // with two peers, a fault can be traced to one end
	if v.hasPolicies {
		size = wanted + 2 // two other nodes show whether the policies let test pods connect
	}
	for _, id := range lists.Without(Nodes(v.Seen), ids) {
		if object, r := v.admit(o, id); r == nil && len(nodes) < size {
			nodes = append(nodes, &node{id: id, object: object})
		}
	}
	if err := v.providePods(ctx, o, nodes); err != nil {
		return nil, err
	}
	checked := v.check(ctx, o, nodes)
	v.hasPolicies = v.hasPolicies || len(o.pluginPolicies) > 0
	peerStarting := slices.ContainsFunc(nodes, func(n *node) bool { return n.fresh && n.pod == nil })
	for i, r := range checked[:wanted] {
		r.starting = peerStarting && slices.Contains(r.Skipped, noPeer)
		if n := nodes[i]; n.fresh && n.pod == nil && n.err == nil {
			v.explainMissingPod(ctx, o, &r)
		} else if why := v.refused[n.id]; why != "" {
			r.Skipped = append(r.Skipped, "new pods, because the test pod was rejected: "+why)
		}
		o.findCause(&r, explain)
		results = append(results, r)
	}
	return results, nil
}

// admit returns a host's Node, and a non-nil result if the node cannot be tested now.
func (v *verification) admit(o *objects, id model.HostID) (corev1.Node, *Result) {
	object, registered := o.node(id)
	r := &Result{Node: id}
	switch status := kubeapi.StatusOf(object); {
	case !v.reachable(id):
		r.Unknown, r.unreachable = []string{"pod networking, because the host could not be queried"}, true
	case status.Ready:
		return object, nil
	case status.Why == kubeapi.NoPlugin && (judge{seen: v.Seen, objects: o}).manual():
		r.Skipped = []string{"pod addresses, DNS, Services and traffic between nodes, because no network plugin is installed; " +
			"install one, then run quorate doctor"}
	case !registered:
		r.add(finding.Error, "run quorate doctor", "the node is not registered")
	default:
		r.add(finding.Error, "run quorate doctor", "the node is NotReady: %s", status.Why)
		r.starting = true
	}
	return object, r
}

// providePods gives each node a test pod. If the cluster does not admit one, the node is checked with its existing pods.
func (v *verification) providePods(ctx context.Context, o *objects, nodes []*node) error {
	if err := v.exemptTestPods(ctx, o); err != nil {
		return err
	}
	for id, old := range maps.Clone(v.pods) {
		switch p, exists := lists.Find(o.pods, func(p corev1.Pod) bool { return p.UID == old.UID }); {
		case !exists:
			delete(v.pods, id)
		case strings.HasPrefix(p.Status.Reason, "OutOf"): // the node is full
			v.refused[id] = p.Status.Message
		default:
			v.pods[id] = p
		}
	}
	without := lists.Where(nodes, func(n *node) bool { return v.pods[n.id].UID == "" && v.refused[n.id] == "" })
	pods, errs := make([]corev1.Pod, len(without)), make([]error, len(without))
	host.Each(without, func(i int, n *node) { pods[i], errs[i] = v.createPod(ctx, n.object) })
	var failed error
	for i, n := range without {
		switch err := errs[i]; {
		case err == nil:
			v.pods[n.id] = pods[i]
		case rejected(err):
			v.refused[n.id] = err.Error()
		default:
			failed = errors.Join(errors.New("could not create a pod in kube-system"), err)
		}
	}
	for _, n := range nodes {
		if n.candidates, n.fresh = []corev1.Pod{v.pods[n.id]}, v.refused[n.id] == ""; !n.fresh {
			n.candidates = o.sources(n.id)
		}
	}
	return failed
}

// rejected reports whether admission control has refused a pod. In a new cluster, the ServiceAccount appears a moment later.
func rejected(err error) bool {
	return strings.Contains(err.Error(), "webhook") || apierrors.IsInvalid(err) ||
		apierrors.IsForbidden(err) && !strings.Contains(err.Error(), "service account")
}

func (v *verification) explainMissingPod(ctx context.Context, o *objects, r *Result) {
	p := v.pods[r.Node]
	if p.Status.PodIP != "" && p.Status.Phase != corev1.PodFailed {
		r.Unknown = append(r.Unknown, "DNS, Services and traffic between nodes: the test pod got an address, but none of its processes was found")
		return
	}
	why := v.explain(ctx, p)
	r.add(finding.Error, o.startFix(r.Node, why), "a new pod does not start: %s", why)
	r.starting = true
	if p.Status.Phase == corev1.PodFailed { // the next round tries another
		delete(v.pods, r.Node)
	}
}
