package component

import (
	kubelet "k8s.io/kubelet/config/v1beta1"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// clusterOrigin is the part of rendering that depends on who set up the cluster.
type clusterOrigin interface {
	// confineKubelet returns the lines that limit a kubelet's unit, the flags for its serving certificate, and the files that it reads
	// only at startup.
	confineKubelet(sc Inputs) (lines, serving, once []string)
	// startKubelet returns a kubelet's command line, and the additional files and lines of its unit that go with it.
	startKubelet(sc Inputs, flags map[string]string, serving []string) (exec string, files []service.File, lines []string, err error)
	configureKubelet(sc Inputs, c *kubelet.KubeletConfiguration)
	// made returns the service of a static pod.
	made(sc Inputs, v model.Component, m service.Made, certs []string, files []service.File) (service.Service, error)
	// readyzClient returns the client certificate for an API server's health check, if it needs one.
	readyzClient(at layout.Layout) layout.Pair
}

func clusterOriginOf(at layout.Layout) clusterOrigin {
	return model.ForCluster[clusterOrigin](at.Origins, createdUnits{}, createdKubeadm{}, adoptedKubeadm{}, adoptedUnits{})
}

// Each origin embeds the one that it resembles, and overrides what differs.
type (
	createdUnits   struct{}
	createdKubeadm struct{ createdUnits }
	adoptedKubeadm struct{ createdKubeadm }
	adoptedUnits   struct{ createdUnits }
)

// etcdOrigin is the part of rendering that depends on who set up etcd.
type etcdOrigin interface {
	// health returns two health checks: whether the member has quorum, and whether it can read its own data.
	health(at layout.Layout) []service.Request
	// definition returns shell code for the probe that prints the files which define the member, if the manifests do not cover them.
	definition() string
	// quota returns the size limit of a database for which the cluster file sets none.
	quota(sc Inputs) int64
	// listIn writes the members' URLs into an adopted kubeadm configuration.
	listIn(doc *kubeadm.Document, sc Inputs)
}

func etcdOriginOf(at layout.Layout) etcdOrigin {
	return model.ForEtcd[etcdOrigin](at.Origins, managedEtcd{}, adoptedEtcd{}, adoptedEtcd{}, unmanagedEtcd{})
}

type (
	managedEtcd   struct{}
	unmanagedEtcd struct{ managedEtcd }
	adoptedEtcd   struct{ unmanagedEtcd }
)
