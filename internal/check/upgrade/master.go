package upgrade

import (
	"context"
	"errors"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// workload is a controller with its pod template, or a pod whose controller is not built in.
type workload struct {
	kind string
	corev1.Pod
}

func (w workload) String() string { return w.kind + " " + w.Namespace + "/" + w.Name }

type controller struct {
	Metadata metav1.ObjectMeta
	Spec     struct {
		Template    corev1.PodTemplateSpec
		JobTemplate *controller
	}
}

// workloads returns those that could be listed. It reads templates, because a corrected workload may still have old pods.
func (l *checker) workloads(ctx context.Context, on model.HostID) (out []workload, failed error) {
	for kind, path := range map[string]string{"Deployment": "/apis/apps/v1/deployments", "StatefulSet": "/apis/apps/v1/statefulsets",
		"DaemonSet": "/apis/apps/v1/daemonsets", "CronJob": "/apis/batch/v1/cronjobs"} {
		all, err := listIfServed[controller](ctx, l, on, path)
		failed = errors.Join(failed, err)
		for _, c := range all {
			if job := c.Spec.JobTemplate; job != nil {
				c.Spec = job.Spec
			}
			out = append(out, workload{kind, corev1.Pod{ObjectMeta: c.Metadata, Spec: c.Spec.Template.Spec}})
		}
	}
	pods, err := list[corev1.Pod](ctx, l, on, "/api/v1/pods")
	for _, p := range pods {
		owner := metav1.GetControllerOf(&p)
		if kubeapi.Movable(&p) && p.DeletionTimestamp == nil && (owner == nil || owner.APIVersion != "apps/v1") {
			p.Spec.NodeName = "" // its replacement has to be scheduled
			out = append(out, workload{"Pod", p})
		}
	}
	return out, errors.Join(failed, err)
}

// master finds workloads that depend on the label or taint that kubeadm used to give to control plane nodes.
func (l *checker) master(ctx context.Context, on model.HostID) error {
	if !l.ob.Have.Origins.Kubeadm() || !l.crosses(release.NoMasterLabel) {
		return nil
	}
	all, err := l.workloads(ctx, on)
	nodes := slices.Collect(maps.Values(l.ob.API.Nodes))
	var selecting, excluded, moved []string
	for _, w := range all {
		now := lists.Where(nodes, func(n kubeapi.NodeStatus) bool { return w.selects(n) && w.tolerates(n) })
		later := lists.Map(now, withoutMaster)
		if len(lists.Where(later, w.selects)) < len(now) {
			selecting = append(selecting, w.String())
		}
		switch left := len(lists.Where(later, w.tolerates)); {
		case left == len(now):
		case left == 0 || w.kind == "DaemonSet":
			excluded = append(excluded, w.String())
		default:
			moved = append(moved, w.String())
		}
	}
	const tolerate = "add a toleration for " + kubeapi.ControlPlaneLabel + ":NoSchedule, and keep the old one"
	if len(selecting) > 0 {
		l.before(release.NoMasterLabel).note(finding.Error, "master", "select "+kubeapi.ControlPlaneLabel+" instead",
			"these workloads select the label %s, which %s removes: %s", kubeapi.MasterLabel, release.NoMasterLabel, some(selecting))
	}
	if len(excluded) > 0 {
		l.before(release.ControlPlaneTaint).note(finding.Error, "master", tolerate,
			"these workloads run on control plane nodes, but do not tolerate the taint that %s adds: %s", release.ControlPlaneTaint, some(excluded))
	}
	if len(moved) > 0 {
		l.before(release.ControlPlaneTaint).note(finding.Warning, "master", tolerate,
			"these workloads tolerate only the master taint, so they will be scheduled only on workers: %s", some(moved))
	}
	return err
}

// withoutMaster returns a node with the control-plane label and taint in place of the master ones.
func withoutMaster(n kubeapi.NodeStatus) kubeapi.NodeStatus {
	n.Labels, n.Taints = maps.Clone(n.Labels), slices.Clone(n.Taints)
	if _, has := n.Labels[kubeapi.MasterLabel]; has {
		delete(n.Labels, kubeapi.MasterLabel)
		if _, has := n.Labels[kubeapi.ControlPlaneLabel]; !has {
			n.Labels[kubeapi.ControlPlaneLabel] = ""
		}
	}
	for i, t := range n.Taints {
		if t.Key == kubeapi.MasterLabel {
			n.Taints[i].Key = kubeapi.ControlPlaneLabel
		}
	}
	return n
}

func (w workload) selects(n kubeapi.NodeStatus) bool {
	is, _ := nodeaffinity.GetRequiredNodeAffinity(&w.Pod).Match(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels}})
	return is // an invalid term matches no node
}

// tolerates reports whether a node's lasting taints admit the workload. One that names its node bypasses the scheduler.
func (w workload) tolerates(n kubeapi.NodeStatus) bool {
	_, is := untolerated(w.Pod, n.Taints)
	return !is || w.Spec.NodeName != ""
}

// untolerated returns a lasting taint that keeps a pod from being scheduled.
func untolerated(p corev1.Pod, taints []corev1.Taint) (corev1.Taint, bool) {
	return lists.Find(taints, func(t corev1.Taint) bool {
		transient := t.Key == corev1.TaintNodeUnschedulable || t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable
		tolerates := func(by corev1.Toleration) bool { return by.ToleratesTaint(klog.Background(), &t, true) }
		return !transient && t.Effect != corev1.TaintEffectPreferNoSchedule && !slices.ContainsFunc(p.Spec.Tolerations, tolerates)
	})
}
