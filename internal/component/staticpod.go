package component

import (
	"fmt"
	"net"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"quorate.dev/quorate/internal/etcd"
	"quorate.dev/quorate/internal/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/workload"
)

// imageDir is where the images have their programs.
const imageDir = "/usr/local/bin/"

// hasPods says whether the kubelet of Self runs static pods of ours.
func (c Scene) hasPods() bool {
	return c.Pods != [model.NumComponents]workload.PodStyle{}
}

// etcdPod is the etcd member of a host as a static pod. It starts by the same
// rules as the unit does (see Etcd), which etcd-gate keeps. A member that waits
// for its peers is healthy: the start-up probe never gives up.
func etcdPod(sc Scene) (workload.Service, error) {
	c := EtcdConfig{Layout: sc.Layout, Cluster: sc.Cluster, Self: sc.Self, Members: sc.Members, State: etcd.Existing,
		ExtraArgs: sc.extra("etcd")}
	at, own := sc.Layout.Etcd, sc.Layout.Own
	// The program lies on the host, and not in etcd's image, which stays the project's own.
	gate, health := sc.Layout.Program("etcd-gate"), "http://"+net.JoinHostPort(layout.Loopback, at.MetricsPort)+"/health"
	return workload.PodService(sc.Layout.Unit(model.Etcd), workload.Pods(sc.Layout), workload.Pod{
		Cluster:  sc.Cluster,
		Image:    sc.ImageEtcd,
		Launcher: []string{gate, "run", at.Member(), at.Bootstrap, at.Initial},
		Command:  append([]string{imageDir + "etcd"}, EtcdArgs(c)...),
		Mounts: []workload.Mount{
			{Path: gate}, {Path: sc.Layout.PKI.EtcdDir()}, {Path: at.Initial},
			{Path: at.Data, Write: true, Make: true},
			{Path: path.Dir(at.Bootstrap), Write: true, Make: true},
			{Path: path.Dir(own.Bootstrapped), Write: true},
		},
		Started: &corev1.Probe{PeriodSeconds: 1, TimeoutSeconds: 3, FailureThreshold: 1 << 30,
			ProbeHandler: corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: []string{gate, "begun", health + "?exclude=NOSPACE",
				own.Bootstrapped, at.Bootstrap}}}},
		Live:      probe(health+"?serializable=true&exclude=NOSPACE&exclude=CORRUPT", 10, 8),
		Grace:     30,
		Unstamped: sc.Pods[model.Etcd] == workload.PlainPod,
	}, []string{pki.EtcdServer, pki.EtcdPeer}, initialEnv(c))
}

// apiServerPod is the kube-apiserver of a control plane as a static pod. Unlike
// the unit it does not refuse connections before it is ready (onlyReady): front
// doors find that out themselves.
func apiServerPod(sc Scene) (workload.Service, error) {
	files, err := apiServerFiles(sc)
	if err != nil {
		return workload.Service{}, err
	}
	at := sc.Layout.APIServer
	self := "https://" + net.JoinHostPort(layout.Loopback, at.Port)
	mounts := []workload.Mount{{Path: sc.Layout.PKI.Dir}}
	for _, f := range files {
		mounts = append(mounts, workload.Mount{Path: f.Path})
	}
	mounts = append(mounts, workload.Mount{Path: path.Dir(at.AuditLog), Write: true, Make: true})
	return workload.PodService(sc.Layout.Unit(model.APIServer), workload.Pods(sc.Layout), workload.Pod{
		Cluster:   sc.Cluster,
		Image:     sc.ImageAPIServer,
		Command:   workload.Words(imageDir+"kube-apiserver", apiServerFlags(sc), sc.extra("kube-apiserver")),
		Mounts:    mounts,
		Started:   probe(self+"/livez", 1, 300), // without etcd it gives up by itself
		Ready:     probe(self+"/readyz", 1, 3),
		Live:      probe(self+"/livez", 10, 8),
		Grace:     20,
		Unstamped: sc.Pods[model.APIServer] == workload.PlainPod,
	}, apiServerCerts, files...)
}

// probe asks a URL on loopback.
func probe(url string, period, failures int32) *corev1.Probe {
	scheme, rest, _ := strings.Cut(url, "://")
	address, target, _ := strings.Cut(rest, "/")
	host, port, _ := strings.Cut(address, ":")
	return &corev1.Probe{PeriodSeconds: period, TimeoutSeconds: 15, FailureThreshold: failures, ProbeHandler: corev1.ProbeHandler{
		HTTPGet: &corev1.HTTPGetAction{Host: host, Port: intstr.Parse(port), Path: "/" + target,
			Scheme: corev1.URIScheme(strings.ToUpper(scheme))}}}
}

// RendererOf is how a component of the host is rendered.
func RendererOf(v model.Component, sc Scene) (Renderer, error) {
	t := Table[v]
	switch {
	case sc.Pods[v] == workload.NoPod:
		return t.Render, nil
	case sc.Pods[v] == workload.MadePod:
		return t.Made, nil
	case t.Pod == nil:
		return nil, fmt.Errorf("%s cannot run as a static pod", v)
	case !isNode(sc.Self):
		return nil, fmt.Errorf("%s of %s should be a static pod, but no kubelet runs there", v, sc.Self.Name)
	}
	return t.Pod, nil
}
