package upgrade

import (
	"cmp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/goldentest"
)

// oldCluster returns a kubeadm cluster with a tainted master and a worker.
func oldCluster(version string) *observe.Observation {
	ob := whole()
	ob.Have.Origins = model.AllOf(model.FoundPods)
	ob.Have.Edit("cp1", func(h *model.Host) {
		h.Components[model.APIServer].Version, h.Components[model.Etcd].Version = version, "3.4.13"
	})
	ob.Goal.Want = ob.Have.Clone()
	ob.API.Nodes["w1"] = kubeapi.NodeStatus{Name: "w1", Ready: true, Version: version}
	ob.API.Nodes["cp1"] = kubeapi.NodeStatus{Name: "cp1", Ready: true, Version: version, Labels: map[string]string{kubeapi.MasterLabel: ""},
		Taints: []corev1.Taint{{Key: kubeapi.MasterLabel, Effect: corev1.TaintEffectNoSchedule}}}
	return ob
}

func (a answers) check(t *testing.T, ob *observe.Observation, etcd string) Report {
	return Run(t.Context(), ob, release.Target{Kubernetes: "v1.35.4", Etcd: cmp.Or(etcd, "3.6.6")},
		Sources{DryRunEviction: a.evict, Get: a.get, On: a.on, Hash: a.hash, Place: func(string) string { return "cluster.yaml:9" }})
}

func template(spec string) string {
	return `{"metadata": {"namespace": "a", "name": "b"}, "spec": {"template": {"spec": {` + spec + `}}}}`
}

const (
	toleratesAll    = `"tolerations": [{"operator": "Exists"}]`
	toleratesMaster = `"tolerations": [{"key": "node-role.kubernetes.io/master", "operator": "Exists"}]`
	selectsMaster   = toleratesAll + `, "nodeSelector": {"node-role.kubernetes.io/master": ""}`
)

func affinity(roles ...string) string {
	for i, role := range roles {
		roles[i] = `{"matchExpressions": [{"key": "node-role.kubernetes.io/` + role + `", "operator": "Exists"}]}`
	}
	return template(toleratesAll +
		`, "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [` +
		strings.Join(roles, ",") + `]}}}`)
}

func watched(resource, watches string) answers {
	labels := `group="policy",version="v1beta1",resource="` + resource + `"`
	return answers{"metrics": `apiserver_requested_deprecated_apis{removed_release="1.25",` + labels + "} 1\n" +
		"apiserver_longrunning_gauge{" + labels + "} " + watches + "\n"}
}

func TestFirstBlocked(t *testing.T) {
	worker := func(f inspect.Facts) func(*observe.Observation) {
		return func(ob *observe.Observation) { ob.Facts = map[model.HostID]inspect.Facts{"w1": f} }
	}
	runtime := func(version string) answers {
		return answers{"nodes": `{"metadata": {"name": "w1"},
			"status": {"nodeInfo": {"containerRuntimeVersion": "containerd://` + version + `"}}}`}
	}
	packaged := theirs(model.Containerd, service.Service{Kind: service.Adopted{}}, service.State{})
	const ebs = `{"spec": {"awsElasticBlockStore": {}}, "status": {"phase": "Bound"}}`
	for name, c := range map[string]struct {
		api    answers
		change func(*observe.Observation)
		etcd   string
		want   release.Since
	}{
		"nothing":          {},
		"any upgrade":      {api: answers{hooks: hook}, want: 22},
		"old host":         {change: worker(inspect.Facts{Systemd: 219}), want: 22},
		"dockershim":       {change: worker(inspect.Facts{Dockershim: true}), want: 24},
		"containerd 1.5":   {change: packaged, api: runtime("1.5.9-0ubuntu3"), want: 26},
		"containerd 1.6":   {change: packaged, api: runtime("1.6.20~ds1")},
		"selector":         {api: answers{"deployments": template(selectsMaster)}, want: 24},
		"CronJob":          {api: answers{"cronjobs": `{"spec": {"jobTemplate": ` + template(selectsMaster) + `}}`}, want: 24},
		"affinity":         {api: answers{"statefulsets": affinity("master")}, want: 24},
		"either label":     {api: answers{"statefulsets": affinity("master", "control-plane")}},
		"network plugin":   {api: answers{"daemonsets": template(toleratesMaster)}, want: 24},
		"tolerates all":    {api: answers{"daemonsets": template(toleratesAll)}},
		"can use a worker": {api: answers{"deployments": template(toleratesMaster)}},
		"watched API":      {api: watched("poddisruptionbudgets", "1"), want: 25},
		"client is gone":   {api: watched("poddisruptionbudgets", "0")},
		"built-in client":  {api: watched("podsecuritypolicies", "1")},
		"unused policy":    {api: answers{"podsecuritypolicies": "{}"}},
		"enforced policy":  {change: flagged("kube-apiserver", "enable-admission-plugins", "PodSecurityPolicy"), want: 25},
		"gate":             {change: gated("ExpandCSIVolumes=true"), want: 27},
		"cloud provider":   {change: flagged("kube-controller-manager", "cloud-provider", "aws"), want: 27},
		"in-tree volume":   {api: answers{"persistentvolumes": ebs}, want: 23},
		"it has a driver":  {api: answers{"persistentvolumes": ebs, "csidrivers": `{"metadata": {"name": "ebs.csi.aws.com"}}`}},
		"pinned etcd":      {etcd: "3.4.13", want: 31},
		"v2 store":         {change: members("3.4.13", false), api: answers{"w1": "v2"}, want: 35},
		"cgroup v1":        {change: kubelet("--network-plugin=cni", ""), want: 35},
		"a node leaves":    {change: func(ob *observe.Observation) { delete(ob.Goal.Hosts, "w1") }, want: 22},
		"a node joins":     {change: func(ob *observe.Observation) { delete(ob.API.Nodes, "w1") }, want: 22},
		"unmanaged node":   {change: joined("v1.21.2"), want: 24},
	} {
		ob := oldCluster("v1.21.2")
		if c.change != nil {
			c.change(ob)
		}
		r := c.api.check(t, ob, c.etcd)
		if got := r.FirstBlocked(Overrides{}, false); got != c.want || r.FirstBlocked(Overrides{Ignored: []string{"all"}}, false) != 0 {
			t.Errorf("%s: blocks %s, want %s\n%s", name, got, c.want, r.Text())
		}
		if c.want > 22 && len(r.UpTo((c.want-1).String()).Blockers(ob.Have, Overrides{})) > 0 {
			t.Errorf("%s blocks the versions before %s", name, c.want)
		}
	}
}

func TestRouteFitsOnOneScreen(t *testing.T) {
	ob := oldCluster("v1.14.10")
	kubelet("--feature-gates=TTLAfterFinished=true,ExpandCSIVolumes=true,CSIStorageCapacity=true", "")(ob)
	f := ob.Facts["w1"]
	f.Dockershim, f.Systemd = true, 219
	ob.Facts["cp1"], ob.Facts["w1"], ob.Goal.Hosts["cp1"] = f, f, ob.Goal.Hosts["w1"]
	text := answers{"deployments": template(selectsMaster), "kube-proxy": `{"data": {"config.conf": "mode: ipvs"}}`}.check(t, ob, "").Text()
	goldentest.Check(t, "testdata/route.txt", text)
	if n := strings.Count(text, "\n"); n > 40 {
		t.Errorf("%d lines", n)
	}
}

func TestContainerdRecipeIsNamed(t *testing.T) {
	ob := oldCluster("v1.21.2")
	theirs(model.Containerd, service.Service{Kind: service.Adopted{}}, service.State{})(ob)
	api := answers{"nodes": `{"metadata": {"name": "w1"}, "status": {"nodeInfo": {"containerRuntimeVersion": "containerd://1.5.9"}}}`}
	if text := api.check(t, ob, "").Text(); !strings.Contains(text, "at 1.23 or later, run `quorate roll --recipe containerd-2`") {
		t.Error(text)
	}
}

func TestIngresses(t *testing.T) {
	const old = `{"metadata": {"managedFields": [{"manager": "traefik", "apiVersion": "extensions/v1beta1"}]}}`
	for ingress, want := range map[string]string{"{}": "this cluster has Ingresses", old: "have used it: traefik"} {
		api := answers{"ingresses": ingress}
		for version, warns := range map[string]bool{"v1.21.2": true, "v1.22.4": false} {
			if text := api.check(t, oldCluster(version), "").Text(); strings.Contains(text, want) != warns {
				t.Errorf("%s:\n%s", version, text)
			}
		}
	}
}

func TestFlagOfALaterVersion(t *testing.T) {
	for version, want := range map[string]int{"v1.26.15": 1, "v1.27.16": 0} {
		ob := whole()
		flagged("kube-apiserver", "shutdown-watch-termination-grace-period", "1s")(ob)
		ob.Goal.File.Spec.Kubernetes.Version = version
		if r := TooNew(ob.Goal.File, strings.Clone); len(r.Findings) != want {
			t.Errorf("%s: %v", version, r.Findings)
		}
	}
}
