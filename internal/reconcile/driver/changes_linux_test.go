package driver_test

import (
	"os"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

const clusterFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: cp2, address: 192.0.2.12, roles: [control-plane]}
    - {name: cp3, address: 192.0.2.13, roles: [control-plane]}
    - {name: w1, address: 192.0.2.21, roles: [worker]}`

// The kinds of clusters. In the adopted ones, cp3 is a new host.
const (
	systemd = `
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.example:8443`
	kubeadm = `
  kubernetes: {version: v1.36.3, flavour: kubeadm}
  controlPlaneEndpoint: api.example:8443`
	withVolume = kubeadm + `
  components: {kube-scheduler: {extraVolumes: [{name: policy, hostPath: /etc/policy, mountPath: /etc/policy}]}}`
	adopted = `
  network: {cni: none}
  encryption: {provider: none}`
	adoptedPods = kubeadm + adopted + `
  components: {kube-apiserver: {extraArgs: {event-ttl: 3h}}}
  adopted: {from: kubeadm, hosts: [cp1, cp2, w1]}`
	unmanagedEtcd = `
    - {name: etcd1, address: 192.0.2.31, roles: [etcd]}` + kubeadm + adopted + `
  etcd: {topology: external}
  adopted: {from: kubeadm, hosts: [cp1, cp2, w1, etcd1]}`
	installer = adopted + `
  kubernetes: {version: v1.36.3, flavour: kubeadm}
  controlPlaneEndpoint: api.example:6443
  loadBalancer: {kind: local}
  adopted: {from: kubeadm, hosts: [cp1, cp2, w1], etcdUnit: true, runs: {front-door: [w1]}, paths: {loadBalancer: /etc/nginx.conf,
    etcdCA: /ssl/ca.pem, etcdCAKey: /ssl/ca-key.pem, etcdClient: /ssl/client.pem, etcdClientKey: /ssl/client-key.pem}}`
	adoptedUnits = adopted + `
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: 127.0.0.1:8443
  loadBalancer: {kind: nginx}
  addons: {ownDNS: true}
  adopted:
    from: units
    hosts: [cp1, cp2, w1]
    paths: {loadBalancer: /etc/nginx.conf}
    runs: {etcd: [cp1, cp2], kube-apiserver: [cp1, cp2], kube-controller-manager: [cp1, cp2], kube-scheduler: [cp1, cp2],
      front-door: [cp1, cp2, w1], kubelet: [cp1, cp2, w1], containerd: [cp1, cp2, w1]}`
)

// change is a situation in which a driver has work to do.
type change struct {
	name, spec string
	on         model.HostID
	first      model.Component // the first component of the step
	differ     difference
	touches    string // parts of the paths that change
	refused    string // part of the error
}

const (
	member, api, manager, scheduler = model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler
	kubelet, nginx, balancer        = model.Kubelet, model.Nginx, model.Balancer
)

// changes has those of each driver.
var changes = map[string][]change{
	"unit": {
		{"new learner", systemd, "cp3", member, all(missing(member), learner), "etcd running/etcd", ""},
		{"new flags", systemd, "cp1", api, outdated(api), "apiserver audit-policy authentication running/kube-apiserver", ""},
		{"new node", systemd, "w1", kubelet, all(missing(kubelet, model.KubeProxy), uncertified), "kubelet kube-proxy", ""},
		{"upgrade", systemd, "w1", kubelet, all(oldMinor(kubelet, model.KubeProxy), drained), "kubelet kube-proxy", ""},
		{"deleted Node", systemd, "w1", kubelet, deletedNode, "kubelet running/kubelet", ""},
		{"after a move", systemd, "w1", balancer, all(outdated(balancer, model.PodNetwork), moving), "lb routes conflist masquerade", ""},
		{"instead of nginx", systemd, "w1", balancer, all(missing(balancer), outdated(nginx)), "lb", ""},
		{"broken drop-in", systemd, "cp1", scheduler, all(stopped(scheduler), brokenDropIn), "scheduler broken.conf", ""},
		{"invalid unit", systemd, "cp1", scheduler, all(outdated(scheduler), failing("/commands/systemd-analyze")), "", "failed validation"},
		{"adopted kubelet", adoptedPods, "cp1", kubelet, all(oldMinor(kubelet), drained), "bin/kubelet kubelet.service", ""},
		{"adopted runtime", adoptedPods, "w1", model.Containerd, stopped(model.Containerd, balancer), "running/containerd lb", ""},
	},
	"kubeadmpod": {
		{"new learner", kubeadm, "cp3", member, all(missing(member), learner), "manifests/etcd", ""},
		{"lost data", kubeadm, "cp3", member, all(outdated(member), stopped(member), learner), "manifests/etcd", ""},
		{"new controllers", kubeadm, "cp3", manager, missing(manager, scheduler), "manifests/kube-controller manifests/kube-scheduler", ""},
		{"new flags", kubeadm, "cp1", api, outdated(api), "audit-policy manifests/kube-apiserver", ""},
		{"new keys", kubeadm, "cp1", member, oldKeys(member, api), "running/kubelet", ""},
		{"upgrade", kubeadm, "cp1", api, oldMinor(api), "audit-policy manifests/kube-apiserver running/kubelet", ""},
		{"upgrade with the kubelet", kubeadm, "cp1", kubelet, all(oldMinor(kubelet, scheduler), drained), "kubelet manifests/kube-scheduler", ""},
		{"after a move", kubeadm, "cp1", scheduler, all(movedTo(stoppedPods, scheduler), moving), "manifests/kube-scheduler", ""},
		{"missing volume", withVolume, "cp1", scheduler, outdated(scheduler), "", "/etc/policy does not exist"},
	},
	"editpod": {
		{"new flags", adoptedPods, "cp1", api, outdated(api), "manifests/kube-apiserver", ""},
		{"new member to use", installer, "cp1", api, outdated(api), "manifests/kube-apiserver", ""},
		{"new keys", adoptedPods, "cp1", api, oldKeys(api), "running/kubelet", ""},
		{"first encryption key", adoptedPods, "cp1", api, all(oldKeys(api), encrypting, kubeletRunning), "manifests/kube-apiserver", ""},
		{"new keys for etcd", adoptedPods, "cp1", member, oldKeys(member, api), "running/kubelet", ""},
		{"new keys for one controller", adoptedPods, "cp1", manager, all(outdated(manager), oldKeys(scheduler)),
			"manifests/kube-controller running/kubelet", ""},
		{"upgrade", adoptedPods, "cp1", api, oldMinor(api), "manifests/kube-apiserver running/kubelet", ""},
		{"upgrade with the kubelet", adoptedPods, "cp1", kubelet, all(oldMinor(kubelet, scheduler), drained),
			"bin/kubelet kubelet.service manifests/kube-scheduler", ""},
		{"rejoin", adoptedPods, "cp3", member, all(movedTo(stoppedPods, member), learner, notReady), "etcd.yaml running/kubelet", ""},
		{"after a move", adoptedPods, "cp1", api, all(movedTo(stoppedPods, api), moving), "kube-apiserver.yaml", ""},
		{"new node", adoptedPods, "cp3", api, missing(api), "manifests/kube-apiserver", ""},
	},
	"editunit": {
		{"new member to use", adoptedUnits, "cp1", api, all(outdated(api), encrypting), "system/kube-apiserver running/kube-apiserver", ""},
		{"new member to list", adoptedUnits, "cp1", member, outdated(member), "system/etcd", ""},
		{"new keys for etcd", adoptedUnits, "cp1", member, oldKeys(member), "running/etcd", ""},
		{"lost data", adoptedUnits, "cp3", member, all(stopped(member), learner), "etcd.service", ""},
		{"new API server", adoptedUnits, "w1", nginx, outdated(nginx), "nginx.conf running/kube-nginx", ""},
		{"invalid configuration", adoptedUnits, "w1", nginx, all(outdated(nginx), failing("/opt/bin/"+nginx.String())), "", "rejected"},
		{"upgrade", adoptedUnits, "w1", kubelet, all(oldMinor(kubelet), drained), "bin/kubelet kubelet.service", ""},
		{"expired kubelet", adoptedUnits, "w1", kubelet, all(stopped(kubelet), uncertified, rotating), "kubelet-client running/kubelet", ""},
		{"clone controllers", adoptedUnits, "cp3", manager, missing(manager, scheduler), "manager.service scheduler.service", ""},
		{"clone nginx", adoptedUnits, "cp3", nginx, missing(nginx), "nginx", ""},
		{"clone the kubelet", adoptedUnits, "cp3", kubelet, missing(kubelet), "bin/kubelet kubelet.service", ""},
		{"clone etcd", adoptedUnits, "cp3", member, all(missing(member), learner), "etcd.service", ""},
		{"clone etcd beside pods", installer, "cp3", member, all(missing(member), learner), "etcd.service", ""},
	},
	"editproxy": {
		{"new API server", installer, "w1", nginx, outdated(nginx), "nginx.conf", ""},
		{"stopped", installer, "w1", nginx, stopped(nginx), "nginx.conf", ""},
		{"with the runtime", installer, "w1", model.Containerd, all(stopped(model.Containerd), outdated(nginx)),
			"nginx.conf running/containerd", ""},
		{"unreadable", installer, "w1", nginx, all(outdated(nginx), func(w *cluster) { w.host.put("/etc/nginx.conf", "stream {") }), "",
			"change its servers manually"},
	},
}

var stoppedPods = layout.Quorate().Stopped

func moving(w *cluster) { w.have.Move = model.Move{From: model.SetOf("192.0.2.99"), Begun: true} }

func kubeletRunning(w *cluster) { w.host.put("/run/running/kubelet.service", "") }

func failing(binary string) difference {
	return func(w *cluster) { w.host.install(binary, "#!/bin/sh\necho rejected >&2; exit 1\n") }
}

func brokenDropIn(w *cluster) {
	w.env.CrashLooping = func(model.Component) bool { return true }
	w.host.put(w.definition(scheduler)+".d/broken.conf", "[Service]\nExecStart=\n")
}

// rotating gives the kubelet a certificate that it rotates itself.
func rotating(w *cluster) {
	link := w.env.Goal.Layout.Kubelet.ClientPEM
	w.host.put(link+".old", "expired")
	testenv.Check(w.t, os.Symlink("kubelet-client-current.pem.old", w.host.root+link))
}

func deletedNode(w *cluster) {
	w.have.Node.Registered = model.Is(false)
	files := w.env.Goal.Hosts[w.id].Services[kubelet].Rendered()
	w.host.put("/run/loaded/kubelet.service", string(files[len(files)-1].Content))
}
