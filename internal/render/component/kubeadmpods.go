package component

import (
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
)

// kubeadmOwn lists, by component, the flags that kubeadm sets by itself (cmd/kubeadm/app/phases/{controlplane,etcd} of v1.34 to v1.36).
// Those that depend on the cluster file are still compared; see kubeadmWants.
var kubeadmOwn = map[model.Component][]string{
	model.Etcd: strings.Fields(`name listen-client-urls advertise-client-urls listen-peer-urls initial-advertise-peer-urls data-dir
		cert-file key-file trusted-ca-file client-cert-auth peer-cert-file peer-key-file peer-trusted-ca-file peer-client-cert-auth
		snapshot-count listen-metrics-urls feature-gates watch-progress-notify-interval experimental-initial-corrupt-check
		experimental-watch-progress-notify-interval initial-cluster initial-cluster-state initial-cluster-token`),
	model.APIServer: strings.Fields(`advertise-address enable-admission-plugins service-cluster-ip-range service-account-key-file
		service-account-signing-key-file service-account-issuer client-ca-file tls-cert-file tls-private-key-file
		kubelet-client-certificate kubelet-client-key enable-bootstrap-token-auth secure-port allow-privileged
		kubelet-preferred-address-types requestheader-username-headers requestheader-group-headers requestheader-extra-headers-prefix
		requestheader-client-ca-file requestheader-allowed-names proxy-client-cert-file proxy-client-key-file
		etcd-servers etcd-cafile etcd-certfile etcd-keyfile authorization-mode`),
	model.ControllerManager: strings.Fields(`bind-address leader-elect kubeconfig authentication-kubeconfig authorization-kubeconfig
		client-ca-file requestheader-client-ca-file root-ca-file service-account-private-key-file cluster-signing-cert-file
		cluster-signing-key-file use-service-account-credentials controllers allocate-node-cidrs cluster-cidr service-cluster-ip-range
		cluster-name`),
	model.Scheduler: strings.Fields(`bind-address leader-elect kubeconfig authentication-kubeconfig authorization-kubeconfig`),
}

// SetByKubeadm reports whether a version of kubeadm sets a component's flag by itself.
func SetByKubeadm(v model.Component, version, flag string) bool {
	switch flag {
	case "service-account-signing-key-file", "service-account-issuer":
		return release.KubeadmSigningKey.In(version)
	case "insecure-port", "port": // only older versions have them
		return true
	}
	return slices.Contains(kubeadmOwn[v], flag)
}

// kubeadmWants returns the flags that depend on the cluster file, as kubeadm writes them.
func kubeadmWants(in Inputs, v model.Component) map[string]string {
	at, self, loopback := in.Layout, in.Self.Address, strings.Trim(in.Layout.Etcd.Local, "[]")
	own := map[model.Component]map[string]string{
		model.Etcd: {
			"name": in.Self.Name, "data-dir": at.Etcd.Data,
			"listen-client-urls":    at.Etcd.ClientURL(loopback) + "," + at.Etcd.ClientURL(self),
			"advertise-client-urls": at.Etcd.ClientURL(self), "listen-peer-urls": at.Etcd.PeerURL(self),
			"initial-advertise-peer-urls": at.Etcd.PeerURL(self),
			"listen-metrics-urls":         "http://" + net.JoinHostPort(loopback, at.Etcd.MetricsPort),
		},
		model.APIServer: {
			"advertise-address": self, "secure-port": at.APIServer.Port, "service-cluster-ip-range": in.Spec.Network.ServiceCIDR,
			"service-account-issuer": in.Issuer(), "etcd-servers": at.Etcd.ClientURL(loopback),
		},
		model.ControllerManager: {
			"cluster-name": in.Cluster, "cluster-cidr": in.Spec.Network.PodCIDR, "service-cluster-ip-range": in.Spec.Network.ServiceCIDR,
		},
		model.Scheduler: {},
	}[v]
	if v == model.APIServer && in.externalEtcd() {
		own["etcd-servers"] = strings.Join(etcdEndpoints(in), ",")
	}
	maps.Copy(own, in.kubeadmExtra(v))
	maps.Copy(own, in.extra(v.String()))
	if v == model.Etcd {
		delete(own, "initial-cluster-token") // only a member without data reads it
	}
	return own
}

// made returns the service of a component whose manifest kubeadm generates. reads lists the kubeconfig that contains its certificate, if
// any.
func made(in Inputs, v model.Component, image string, phase []string, reads, certs []string,
	files ...service.File) (service.Service, error) {
	var s service.Service
	m := service.Made{Image: image, Reads: reads, Phase: phase}
	if in.Layout.Origins.AdoptedKubeadm() { // only the flags in the cluster file are managed
		m.Flags = in.extra(v.String())
		s = service.MadeService(in.Layout.Unit(v), service.AdoptedPods{StaticPods: service.Pods(in.Layout)}, m, certs)
	} else {
		patches, err := in.patchFiles(v)
		if err != nil {
			return s, fmt.Errorf("write the patches of %s: %w", v, err)
		}
		m.Flags, m.Others = kubeadmWants(in, v), kubeadmOwn[v]
		s = service.MadeService(in.Layout.Unit(v), service.Pods(in.Layout), in.customised(v, m), certs, append(files, patches...)...)
	}
	s.Once = reads
	return s, nil
}

func etcdMade(in Inputs) (service.Service, error) {
	return made(in, model.Etcd, in.ImageEtcd, []string{"etcd", "local"}, nil, []string{pki.EtcdServer, pki.EtcdPeer})
}

// apiServerMade renders the API server as a static pod, whose only configuration file is the audit policy. It has no authentication
// configuration, because a manual kubeadm join reads cluster-info anonymously.
func apiServerMade(in Inputs) (service.Service, error) {
	files, err := apiServerFiles(in)
	if err != nil {
		return service.Service{}, err
	}
	return made(in, model.APIServer, in.ImageAPIServer, []string{"control-plane", "apiserver"}, nil, apiServerCerts, files[:1]...)
}

func controllerManagerMade(in Inputs) (service.Service, error) {
	return made(in, model.ControllerManager, in.ImageControllerManager, []string{"control-plane", "controller-manager"},
		[]string{in.Layout.PKI.ConfFile(pki.ControllerManagerConf)}, []string{pki.ControllerManagerConf})
}

// schedulerMade renders the scheduler as a static pod. It has a configuration file only if the cluster file specifies one.
func schedulerMade(in Inputs) (service.Service, error) {
	var files []service.File
	if in.schedulerConfigured() {
		config, err := schedulerConfig(in)
		if err != nil {
			return service.Service{}, err
		}
		files = append(files, config)
	}
	return made(in, model.Scheduler, in.ImageScheduler, []string{"control-plane", "scheduler"},
		[]string{in.Layout.PKI.ConfFile(pki.SchedulerConf)}, []string{pki.SchedulerConf}, files...)
}

// ManifestPath returns the path at which kubeadm writes a component's manifest.
func ManifestPath(at layout.Layout, v model.Component) string {
	return path.Join(at.Kubelet.Manifests, at.Unit(v)+".yaml")
}
