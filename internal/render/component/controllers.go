package component

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	component "k8s.io/component-base/config/v1alpha1"
	scheduler "k8s.io/kube-scheduler/config/v1"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
)

// ControllerManager renders kube-controller-manager for a control plane node. The instances elect a leader. It allocates the nodes' pod
// CIDRs, except with the bridge network, where quorate does (Client.SetPodCIDR).
func ControllerManager(in Inputs) (service.Service, error) {
	root := in.Layout
	in.Layout = root.For(model.ControllerManager)
	at, keys := in.Layout.ControllerManager, in.Layout.PKI
	conf, err := in.byPath(at.Kubeconfig, in.localAPIServer(), pki.ControllerManagerClient)
	if err != nil {
		return service.Service{}, err
	}
	flags := serving(keys, at.Kubeconfig, pki.ControllerManagerServer, map[string]string{
		"kubeconfig":                       at.Kubeconfig,
		"cluster-name":                     in.Cluster,
		"cluster-signing-cert-file":        keys.CA.Cert,
		"cluster-signing-key-file":         keys.CA.Key,
		"cluster-signing-duration":         signingDuration(in),
		"root-ca-file":                     keys.CA.Cert,
		"service-account-private-key-file": keys.SAKey,
		"service-cluster-ip-range":         in.Spec.Network.ServiceCIDR,
		"use-service-account-credentials":  "true",
		// The last two sign kube-public/cluster-info and remove expired tokens.
		"controllers":         "*,bootstrapsigner,tokencleaner",
		"leader-elect":        "true",
		"allocate-node-cidrs": strconv.FormatBool(!in.bridged()),
		"profiling":           "false",
		// Terminated pods are retained for inspection, up to this limit.
		"terminated-pod-gc-threshold": "1000",
	})
	if !in.bridged() {
		flags["cluster-cidr"] = in.Spec.Network.PodCIDR
		maskSizes(flags, in.Spec.Network)
	}
	return private(service.UnitService(in.Layout.Unit(model.ControllerManager), service.Unit{
		Cluster:     in.Cluster,
		Description: "Kubernetes controller manager",
		Docs:        "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/",
		After:       []string{in.Layout.Service(model.APIServer)},
		Exec:        service.CommandLine(in.Layout.Binary("kube-controller-manager"), flags, in.extra("kube-controller-manager")),
		Service:     slices.Concat([]string{"LimitNOFILE=65536"}, confined, pings, in.environment("kube-controller-manager")),
	}, []string{pki.ControllerManagerClient, pki.ControllerManagerServer}, conf),
		root, model.ControllerManager, reads(flags, keys.Leaf(pki.ControllerManagerClient))...), nil
}

// SigningFlag names the certificate with which the controller manager signs.
const SigningFlag = "cluster-signing-cert-file"

// SigningCert returns the file for SigningFlag, which must have exactly one certificate. While the CA's certificate file has two, its key
// file has the one that signs.
func (c Inputs) SigningCert() string {
	if c.TwoCAs {
		return c.Layout.PKI.CA.Key
	}
	return c.Layout.PKI.CA.Cert
}

// signingDuration returns the lifetime of kubelet certificates, which is the same as that of all others. Kubelets renew theirs
// automatically.
func signingDuration(in Inputs) string {
	return fmt.Sprintf("%dh", in.Spec.PKI.CertificateDays*24)
}

// Scheduler renders kube-scheduler for a control plane node. The instances elect a leader.
func Scheduler(in Inputs) (service.Service, error) {
	root := in.Layout
	in.Layout = root.For(model.Scheduler)
	at, keys := in.Layout.Scheduler, in.Layout.PKI
	conf, err := in.byPath(at.Kubeconfig, in.localAPIServer(), pki.SchedulerClient)
	if err != nil {
		return service.Service{}, err
	}
	config, err := schedulerConfig(in)
	if err != nil {
		return service.Service{}, err
	}
	flags := serving(keys, at.Kubeconfig, pki.SchedulerServer, map[string]string{"config": at.Config})
	return private(service.UnitService(in.Layout.Unit(model.Scheduler), service.Unit{
		Cluster:     in.Cluster,
		Description: "Kubernetes scheduler",
		Docs:        "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-scheduler/",
		After:       []string{in.Layout.Service(model.APIServer)},
		Exec:        service.CommandLine(in.Layout.Binary("kube-scheduler"), flags, in.extra("kube-scheduler")),
		Service:     slices.Concat([]string{"LimitNOFILE=65536"}, confined, pings, in.environment("kube-scheduler")),
	}, []string{pki.SchedulerClient, pki.SchedulerServer}, conf,
		config),
		root, model.Scheduler, reads(flags, keys.Leaf(pki.SchedulerClient))...), nil
}

// schedulerConfig returns the scheduler's configuration file, with the user's fields merged over the defaults.
func schedulerConfig(in Inputs) (service.File, error) {
	at := in.Layout.Scheduler
	text, err := renderWith(scheduler.KubeSchedulerConfiguration{
		TypeMeta:               metav1.TypeMeta{APIVersion: scheduler.SchemeGroupVersion.String(), Kind: "KubeSchedulerConfiguration"},
		ClientConnection:       component.ClientConnectionConfiguration{Kubeconfig: at.Kubeconfig},
		LeaderElection:         component.LeaderElectionConfiguration{LeaderElect: new(true)},
		DebuggingConfiguration: component.DebuggingConfiguration{EnableProfiling: new(false)},
	}, "spec.kubeSchedulerConfiguration", in.Spec.KubeSchedulerConfiguration)
	if err != nil {
		return service.File{}, fmt.Errorf("write %s: %w", at.Config, err)
	}
	return service.File{File: host.File{Path: at.Config, Content: text}}, nil
}

// serving adds the flags for a controller's HTTPS server, which delegates authentication and authorization to the API server.
func serving(keys layout.PKI, kubeconfig, cert string, flags map[string]string) map[string]string {
	maps.Copy(flags, map[string]string{
		"authentication-kubeconfig":    kubeconfig,
		"authorization-kubeconfig":     kubeconfig,
		"bind-address":                 layout.Loopback,
		"client-ca-file":               keys.CA.Cert,
		"requestheader-client-ca-file": keys.FrontProxyCA.Cert,
		"requestheader-allowed-names":  pki.FrontProxyUser,
		"tls-cert-file":                keys.Leaf(cert).Cert,
		"tls-private-key-file":         keys.Leaf(cert).Key,
		"tls-min-version":              "VersionTLS12",
	})
	return flags
}

// reads returns the paths that a component may read: all flag values, and the client certificate and key in its kubeconfig.
func reads(flags map[string]string, client layout.Pair) []string {
	return append(slices.Collect(maps.Values(flags)), client.Cert, client.Key)
}

// maskSizes adds the flags for the size of the nodes' pod CIDRs. With dual stack, there is one flag per IP family.
func maskSizes(flags map[string]string, n spec.Network) {
	for _, p := range spec.Ranges(n.PodCIDR) {
		name := "node-cidr-mask-size"
		if n.DualStack() {
			name += "-ipv" + byFamily(p.Addr(), "4", "6")
		}
		flags[name] = strconv.Itoa(n.MaskSize(p))
	}
}
