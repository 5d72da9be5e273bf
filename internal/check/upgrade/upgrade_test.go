package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// whole returns a healthy control plane node and worker at v1.34.3, with a file that specifies v1.35.4.
func whole() *observe.Observation {
	ob := &observe.Observation{Have: model.New("prod"), Goal: &goal.Goal{File: &spec.Cluster{}, Hosts: map[model.HostID]*goal.Host{}}}
	ob.Goal.File.Spec.Kubernetes.Version, ob.API.Nodes = "v1.35.4", map[model.HostID]kubeapi.NodeStatus{}
	yes, runs := model.Is(true), model.ComponentState{Disk: model.Is("x"), Running: model.Is("x"), Version: "v1.34.3"}
	cp := model.Host{Roles: model.ControlPlane | model.EtcdHost | model.Worker, Reached: yes, Ready: yes,
		Node:    model.NodeState{Registered: yes},
		Etcd:    model.EtcdState{Data: yes, Member: model.Is(model.Voter), Healthy: yes},
		EtcdVia: model.Is(model.Route{Kind: model.EachDirectly, Backends: model.SetOf[model.HostID]("cp1")})}
	cp.Components[model.APIServer], cp.Components[model.Etcd] = runs, runs
	for id, h := range map[model.HostID]model.Host{"cp1": cp, "w1": {Roles: model.Worker, Reached: yes}} {
		ob.Have.Put(id, h)
		ob.Goal.Hosts[id], ob.API.Nodes[id] = &goal.Host{}, kubeapi.NodeStatus{Name: string(id), Ready: true, Version: "v1.34.3"}
	}
	return ob
}

// answers holds the items of lists, keyed by the last element of their path. They are served on a second page.
type answers map[string]string

func (a answers) get(_ context.Context, _ model.HostID, at string, params map[string]string) ([]byte, error) {
	switch text := a[path.Base(at)]; {
	case text == "silence":
		return nil, errors.New("no answer")
	case params == nil:
		return []byte(cmp.Or(text, "{}")), nil
	case params["continue"] == "":
		return []byte(`{"metadata": {"continue": "more"}}`), nil
	default:
		return []byte(`{"items": [` + text + `]}`), nil
	}
}

func (a answers) on(id model.HostID) host.Host {
	h := hosttest.New(string(id))
	h.Reply(cmp.Or(a["audit"], a[string(id)]), "sh")
	return h
}

// evict refuses permanently with the text under "refused", or temporarily with the text under "postponed".
func (a answers) evict(context.Context, model.HostID, kubeapi.Pod) (kubeapi.Refusal, error) {
	return kubeapi.Refusal{Reason: a["refused"] + a["postponed"], Temporary: a["refused"] == ""}, nil
}

// hash returns a member's hash and compaction revision from the entry "hash HOST".
func (a answers) hash(_ context.Context, of model.HostID, _ int64) (h etcd.Hash, err error) {
	_, err = fmt.Sscan(cmp.Or(a["hash "+string(of)], "1 1"), &h.Sum, &h.Compacted)
	return h, err
}

// members makes both hosts run etcd.
func members(version string, learner bool) func(*observe.Observation) {
	return func(ob *observe.Observation) {
		ob.Etcd.Status = map[model.HostID]etcd.Status{"cp1": {Version: version, Revision: 9},
			"w1": {Version: version, Revision: 8, Learner: learner}}
	}
}

func beta(stable string) answers {
	return answers{"volumeattributesclasses": "{}", "v1": `{"resources": [{"name": "` + stable + `"}]}`,
		"v1beta1":     `{"resources": [{"name": "volumeattributesclasses", "kind": "VolumeAttributesClass", "verbs": ["list"]}]}`,
		"apiservices": strings.NewReplacer(`"x"`, `"storage.k8s.io"`, "alpha", "beta").Replace(alpha("")["apiservices"])}
}

const (
	naked = `{"metadata": {"namespace": "a", "name": "debug"}, "spec": {"nodeName": "w1"}}`
	web   = `{"metadata": {"namespace": "a", "name": "web", "labels": {"app": "web"},
		"ownerReferences": [{"kind": "ReplicaSet", "uid": "1", "controller": true}]}, "spec": {"nodeName": "w1"}}`
	hooks = "validatingwebhookconfigurations"
	hook  = `{"webhooks": [{"name": "policy", "failurePolicy": "Fail", "clientConfig": {"service": {"namespace": "a", "name": "s"}}}]}`
	ready = `{"metadata": {"labels": {"kubernetes.io/service-name": "s"}}, "endpoints": [{"conditions": {"ready": true}}]}`
	call  = `apiserver_requested_deprecated_apis{group="x.k8s.io",removed_release="1.35",resource="things",version="v1beta1"} 1`
)

const byBudget = "Cannot evict pod. The disruption budget b needs 2 healthy pods"

func guarded(response, status string) answers {
	return answers{"pods": web + "," + web, "postponed": response, "poddisruptionbudgets": `{"metadata": {"namespace": "a", "name": "b"},
		"status": {"expectedPods": 2, ` + status + `}}`}
}

func operatedBy(apiVersion string, a answers) answers {
	a["pods"] = strings.ReplaceAll(a["pods"], `"kind"`, `"apiVersion": "`+apiVersion+`", "kind"`)
	return a
}

func gated(value string) func(*observe.Observation) {
	return flagged("kube-apiserver", "feature-gates", value)
}

func flagged(component, flag, value string) func(*observe.Observation) {
	return func(ob *observe.Observation) {
		ob.Goal.File.Spec.Components = map[string]spec.Component{component: {ExtraArgs: map[string]spec.Values{flag: {value}}}}
	}
}

func joined(version string) func(*observe.Observation) {
	return func(ob *observe.Observation) { ob.API.Nodes["old"] = kubeapi.NodeStatus{Name: "old", Version: version} }
}

// theirs adds an adopted component to a host with cgroup v1.
func theirs(v model.Component, want service.Service, is service.State) func(*observe.Observation) {
	return func(ob *observe.Observation) {
		is.Installed, is.Up, ob.Goal.Hosts["w1"].Services[v] = true, true, &want
		if want.IsPod() {
			ob.Have.Origins = model.AllOf(model.FoundPods)
		}
		ob.Facts = map[model.HostID]inspect.Facts{"w1": {CgroupV1: true, Services: map[model.Component]service.State{v: is}}}
	}
}

func kubelet(flag, config string) func(*observe.Observation) {
	return theirs(model.Kubelet, service.Service{Kind: service.Adopted{}},
		service.State{Version: "v1.34.3", Argv: []string{"kubelet", flag}, Config: config})
}

func member(image, flag string, told bool) func(*observe.Observation) {
	return theirs(model.Etcd, service.Service{Kind: service.AdoptedPods{}, Made: &service.Made{Image: "a.example/etcd:3.7.1-0"}},
		service.State{Told: told, Manifest: "kind: Pod\nspec: {containers: [{image: '" + image + "', command: [etcd, " + flag + "]}]}"})
}

func etcdUnit(version string) func(*observe.Observation) {
	return theirs(model.Etcd, service.Service{Kind: service.Adopted{}, Version: "3.7.1"},
		service.State{Version: version, Argv: []string{"etcd"}})
}

func alpha(objects string) answers {
	return answers{"things": objects, "v1alpha1": `{"resources": [{"name": "things", "verbs": ["list"]}]}`, "apiservices": `{
		"metadata": {"labels": {"kube-aggregator.kubernetes.io/automanaged": "onstart"}}, "spec": {"group": "x", "version": "v1alpha1"}}`}
}

var findings = map[string]struct {
	to     string
	api    answers
	change func(*observe.Observation)
	want   string // a prefix of the only finding
}{
	"ready":                 {},
	"two minors":            {to: "v1.36.3"},
	"back":                  {to: "v1.33.4", want: "error: v1.33.4 is an older minor"},
	"node too old":          {change: joined("v1.31.9"), want: "error: kubelets would be more than 3 minor versions behind: old"},
	"node just not too old": {change: joined("v1.32.0"), want: "warning: nodes that are not in the cluster file"},
	"gate gone":             {change: gated("AllBeta=true, PodIndexLabel=true"), want: "error: v1.35.4 has no feature gate PodIndexLabel"},
	"gate locked":           {change: gated("SidecarContainers=false"), want: "error: v1.35.4 has the feature gate Sidecar"},
	"gate as locked":        {change: gated("SidecarContainers=True")},
	"kubeadm's own flag":    {change: kubelet("--pod-infra-container-image=x", "failCgroupV1: false")},
	"the owner's flag":      {change: kubelet("--cloud-config=x", "failCgroupV1: false"), want: "error: kubelet v1.35.4 has no flag"},
	"old control groups":    {change: kubelet("--v=2", ""), want: "error: w1 uses cgroup v1"},
	"etcd's flag renamed":   {change: member("a.example/etcd:3.6.5-0", "--experimental-initial-corrupt-check=true", true)},
	"etcd's flag gone":      {change: member("a.example/etcd:3.6.5-0", "--enable-v2=true", true), want: "error: etcd 3.7.1 has no flag"},
	"etcdctl loses backup":  {change: etcdUnit("3.5.33"), want: "warning: upgrading etcd also replaces etcdctl"},
	"etcdctl has lost it":   {change: etcdUnit("3.6.8")},
	"other images":          {change: member("b.example/etcd:3.6.5-0", "--name=a", true), want: "error: the cluster runs images from b."},
	"mute runtime":          {change: member("a.example/etcd:3.6.5-0", "--name=a", false), want: "error: the runtime of w1 does not report"},
	"alpha objects":         {api: alpha("{}"), want: "error: there are things of x/v1alpha1"},
	"beta that ends":        {to: "v1.37.3", api: beta(""), want: "warning: there are volumeattributesclasses of storage.k8s.io/v1beta1"},
	"beta that lasts":       {api: beta("")},
	"beta with a successor": {to: "v1.37.3", api: beta("volumeattributesclasses")},
	"members agree":         {change: members("3.6.5", false)},
	"members differ":        {change: members("3.6.5", false), api: answers{"hash w1": "2 1"}, want: "error: the etcd members on cp1 and w1"},
	"one has compacted":     {change: members("3.6.5", false), api: answers{"hash w1": "2 5"}},
	"unasked is not unlike": {change: members("3.6.5", false), api: answers{"hash w1": "silence"}, want: "warning: etcd could not be"},
	"learner":               {change: members("3.6.5", true), want: "warning: the etcd member on w1 is a learner"},
	"v2 store":              {change: members("3.5.9", false), api: answers{"w1": "v2"}, want: "error: etcd on w1 has keys in its v2 store"},
	"v2 store left behind":  {change: members("3.6.5", false), api: answers{"w1": "v2"}},
	"the line of a gate": {change: gated("PodIndexLabel=true"), want: "error: v1.35.4 has no feature gate PodIndexLabel [gates]\n" +
		"  fix: remove it from feature-gates in spec.components.kube-apiserver.extraArgs " +
		"(line of spec.components.kube-apiserver.extraArgs.feature-gates)"},
	"plugin gone": {change: flagged("kube-apiserver", "disable-admission-plugins", "Priority,PersistentVolumeLabel"),
		want: "error: kube-apiserver v1.35.4 has no admission plugin PersistentVolumeLabel"},
	"API version gone": {change: flagged("kube-apiserver", "runtime-config", "api/beta=true, networking.k8s.io/v1alpha1/ipaddresses=false"),
		want: "error: kube-apiserver v1.35.4 has no API version networking.k8s.io/v1alpha1"},
	"controller gone": {to: "v1.37.3", change: flagged("kube-controller-manager", "controllers", "*,-cloud-node-lifecycle"),
		want: "error: kube-controller-manager v1.37.3 has no controller cloud-node-lifecycle"},
	"controller goes later": {change: flagged("kube-controller-manager", "controllers", "*,-cloud-node-lifecycle")},
	"alpha without objects": {api: alpha("")},
	"old runtime": {change: theirs(model.Containerd, service.Service{Kind: service.Adopted{}}, service.State{}),
		want: "warning: containerd recommends",
		api:  answers{"nodes": `{"metadata": {"name": "w1"}, "status": {"nodeInfo": {"containerRuntimeVersion": "containerd://1.6.20~ds1"}}}`}},
	"Docker": {want: "error: quorate cannot import images into Docker", change: func(ob *observe.Observation) {
		ob.Facts = map[model.HostID]inspect.Facts{"w1": {Runtimes: map[string]string{"cri-dockerd": "kubelet"}}}
	}},
	"gitRepo": {api: answers{"pods": `{"spec": {"volumes": [{"gitRepo": {}}]}, "status": {"phase": "Running"}}`}, want: "error: gitRepo"},
	"room for one minor": {to: "v1.36.3", want: "warning: binaries and images may need 2 GiB",
		change: func(ob *observe.Observation) {
			ob.Facts = map[model.HostID]inspect.Facts{"w1": {Room: model.Is[int64](3 << 29)}}
		}},
	"naked pod":              {api: answers{"pods": naked}, want: "error: no controller would recreate"},
	"a patch drains nothing": {to: "v1.34.4", api: answers{"pods": naked}},
	"the only worker keeps its pods": {api: answers{"pods": naked}, change: func(ob *observe.Observation) {
		ob.Have.Edit("cp1", func(h *model.Host) { h.Roles &^= model.Worker })
	}},
	"one replica": {api: answers{"pods": web}, want: "warning: these pods have no second replica"},
	"full budget": {api: guarded(byBudget, `"currentHealthy": 2`), want: "error: the PodDisruptionBudget a/b"},
	"budget of an operator": {want: "warning: the PodDisruptionBudget a/b allows no eviction of a/web now",
		api: operatedBy("longhorn.io/v1beta2", guarded(byBudget, `"currentHealthy": 2`))},
	"budget of a Deployment": {api: operatedBy("apps/v1", guarded(byBudget, `"currentHealthy": 2`)), want: "error: the PodDisruptionBudget"},
	"a dead node": {want: "warning: kube-proxy may keep its old version", change: func(ob *observe.Observation) {
		ob.Goal.Want.Addons = map[string]model.Known[model.Installed]{goal.ProxyAddon: {}}
		ob.API.Nodes["w1"] = kubeapi.NodeStatus{Name: "w1", Version: ob.API.Nodes["w1"].Version, Silent: true}
	}},
	"budget used up":   {api: guarded(byBudget, `"currentHealthy": 1`), want: "warning: the PodDisruptionBudget a/b"},
	"budget with room": {api: guarded("", `"currentHealthy": 2, "disruptionsAllowed": 1`)},
	"budget of others": {api: guarded("", `"currentHealthy": 2`)},
	"two budgets": {api: answers{"pods": web + "," + web, "refused": "more than one"},
		want: "error: the API server refuses to evict a/web"},
	"eviction postponed":  {api: guarded("migrating", `"currentHealthy": 2`), want: "warning: the API server does not evict a/web now"},
	"dead webhook":        {api: answers{hooks: hook}, want: "error: the validating webhook policy"},
	"living webhook":      {api: answers{hooks: hook, "endpointslices": ready}},
	"webhook outside":     {api: answers{hooks: hook, "services": `{"metadata": {"name": "s"}, "spec": {"externalName": "x"}}`}},
	"webhook fails open":  {api: answers{hooks: strings.Replace(hook, `"Fail"`, `"Ignore"`, 1)}},
	"unasked is not dead": {api: answers{hooks: hook, "endpointslices": "silence"}, want: "warning: webhooks could not be checked"},
	"API goes":            {api: answers{"metrics": call}, want: "warning: things of x.k8s.io/v1beta1 was requested"},
	"who calls": {want: "warning: things of x.k8s.io/v1beta1 was requested by ci and", api: answers{"metrics": call, "audit": `cut short}
{"user": {"username": "ci"}, "objectRef": {"resource": "things", "apiGroup": "x.k8s.io", "apiVersion": "v1beta1"}}
{"user": {"username": "al"}, "objectRef": {"resource": "others", "apiGroup": "x.k8s.io", "apiVersion": "v1beta1"}}`}},
	"never drained": {api: answers{"pods": naked}, change: func(ob *observe.Observation) { ob.Goal.File.Spec.Upgrade.Drain = new(false) }},
	"network plugin": {want: "warning: these DaemonSets",
		api: answers{"daemonsets": `{"spec": {"template": {"spec": {"containers": [{"image": "net:1"}]}}}}`}},
	"stored, not served": {want: "warning: a.example may be stored as v1", api: answers{"customresourcedefinitions": `{
		"metadata": {"name": "a.example"}, "spec": {"versions": [{"name": "v1"}, {"name": "v2"}]}, "status": {"storedVersions": ["v1"]}}`}},
	"API goes later": {to: "v1.34.4", api: answers{"metrics": call}},
}

func TestOldEtcdPod(t *testing.T) {
	for to, blocks := range map[string]bool{"v1.35.4": false, "v1.36.3": true} {
		ob := whole()
		ob.Have.Edit("cp1", func(h *model.Host) { h.Components[model.Etcd].Version = "3.5.33" })
		ob.Goal.Want = model.New("prod")
		ob.Goal.Want.Put("cp1", model.Host{Roles: model.EtcdHost,
			Components: [model.NumComponents]model.ComponentState{model.Etcd: {Pod: true, Version: "3.5.33"}}})
		l := &checker{ob: ob, etcd: "3.5.33"}
		l.To = to
		if l.prerequisites(); strings.Contains(l.Text(), "error: the cluster file pins etcd") != blocks {
			t.Errorf("%s:\n%s", to, l.Text())
		}
	}
}

func TestFindings(t *testing.T) {
	for name, c := range findings {
		ob := whole()
		if c.change != nil {
			c.change(ob)
		}
		r := Run(t.Context(), ob, release.Target{Kubernetes: cmp.Or(c.to, "v1.35.4"), Etcd: "3.7.1"},
			Sources{DryRunEviction: c.api.evict, Get: c.api.get,
				On: c.api.on, Hash: c.api.hash, Place: func(path string) string { return "line of " + path }})
		if len(r.Findings) != min(1, len(c.want)) || !strings.Contains(r.Text(), "\n"+c.want) {
			t.Errorf("%s: want %q, got\n%s", name, c.want, r.Text())
		}
	}
}

func TestOnlyTheBeginningIsChecked(t *testing.T) {
	ob := whole()
	if !Begins(ob) {
		t.Error("no API server has the file's version, and no upgrade begins")
	}
	ahead := ob.Have.Hosts["cp1"]
	ahead.Components[model.APIServer].Version = "v1.35.4"
	if ob.Have.Put("cp2", ahead); Begins(ob) {
		t.Error("an upgrade that is under way begins again")
	}
}
