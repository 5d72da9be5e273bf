package service

import (
	_ "embed"
	"fmt"
	"path"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// StaticPods runs each component as a static pod of the host's kubelet. The kubelet restarts a pod when its manifest changes.
type StaticPods struct {
	written
	// Manifests is the kubelet's static pod directory. A copy of a manifest in it would start a second pod.
	Manifests string
	Crictl    string // the crictl command, with its socket
	Kubelet   string // the kubelet's unit
	Etcd, API string // the pod names of etcd and the API server
}

// freeKubelet is embedded in single quotes, so it must not contain any.
//
//go:embed freekubelet.sh
var freeKubelet string

// Pods returns the StaticPods for a layout.
func Pods(at layout.Layout) StaticPods {
	socket := "unix://" + at.Containerd.Socket
	return StaticPods{Manifests: at.Kubelet.Manifests, Crictl: at.Binary("crictl") + " -r " + socket + " -i " + socket,
		Kubelet: at.Service(model.Kubelet), Etcd: at.Unit(model.Etcd), API: at.Unit(model.APIServer)}
}

// PodKind is a Kind that runs static pods.
type PodKind interface {
	Kind
	// compared returns the part of a manifest that is compared with the desired state.
	compared(want Made, c manifest) manifest
	signal(name string) string
}

func (StaticPods) compared(_ Made, c manifest) manifest { return c }

// pods returns the kind of a static pod.
func (s Service) pods() PodKind {
	if k, is := s.Kind.(PodKind); is {
		return k
	}
	return StaticPods{}
}

// IsPod reports whether the service is a static pod.
func (s Service) IsPod() bool {
	_, is := s.Kind.(PodKind)
	return is
}

// Path returns the path of the manifest.
func (k StaticPods) Path(name string) string { return path.Join(k.Manifests, name+".yaml") }

// Stamped returns "", because kubeadm writes the manifest.
func (StaticPods) Stamped(Service, string) string { return "" }

// Begin returns "", because the kubelet watches the directory.
func (StaticPods) Begin([]string) string { return "" }

//go:embed restartpod.sh
var restartPod string

// Apply stops a container that must reread files other than its manifest. If the manifest changed after the container started, the
// kubelet replaces the pod by itself. A kubelet may wait forever for an older pod of the same name that is gone, so it is restarted if
// the manifest is a minute old and nothing runs.
func (k StaticPods) Apply(s Service, c Change) string {
	if c == Keep {
		return ""
	}
	find := "p=\n" // a new process reads the current files
	if c == Restart {
		find = k.unblockKubelet(s.Name) + fmt.Sprintf("p=$(own_containers %s %s 2>/dev/null | head -n 1)\n", s.Name, k.Crictl)
	}
	return k.workloads() + changedSince + find + k.vars(s.Name) + restartPod
}

// vars sets the variables of a script that acts on one pod.
func (k StaticPods) vars(name string) string {
	return fmt.Sprintf("POD=%s MANIFEST=%s KUBELET=%s CRICTL='%s'\n", name, k.Path(name), k.Kubelet, k.Crictl)
}

// workloads returns Workloads for a script that lacks the layout's variables.
func (k StaticPods) workloads() string { return "AT_MANIFESTS=" + k.Manifests + "\n" + Workloads }

//go:embed changedsince.sh
var changedSince string

//go:embed signalpod.sh
var signalPod string

// signal kills a controller's process in an adopted cluster, whose hosts may lack crictl; the kubelet restarts it.
func (k StaticPods) signal(name string) string {
	return k.workloads() + k.vars(name) + signalPod
}

// unblockKubelet breaks a deadlock: the kubelet needs the API to replace etcd's pod, and the API needs etcd. See freekubelet.sh.
func (k StaticPods) unblockKubelet(name string) string {
	if name != k.Etcd {
		return ""
	}
	return fmt.Sprintf(`p=$(own_pids %[1]s | head -n 1)
[ -z "$p" ] || systemd-run -q sh -c '%[2]s' sh '%[3]s' "$p" %[1]s %[4]s
`, k.Etcd, k.workloads()+freeKubelet, k.Crictl, k.API)
}

// SetOverridesAside does nothing, because a manifest has no overrides.
func (StaticPods) SetOverridesAside(string) string { return ":" }

// Diagnose prints the container's state and its newest log or, if there is none, the kubelet's messages about it.
func (k StaticPods) Diagnose(name string) string {
	find := DockershimFunctions + k.workloads() + "find_dockershim " + k.Kubelet + "\n"
	return find + diagnoseText + "diagnose_pod " + name + " " + k.Crictl
}

var _, _ Kind = Systemd{}, StaticPods{}
