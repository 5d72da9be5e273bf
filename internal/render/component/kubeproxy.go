package component

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	component "k8s.io/component-base/config/v1alpha1"
	proxy "k8s.io/kube-proxy/config/v1alpha1"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
)

// KubeProxy renders kube-proxy for every node. The API server itself binds its user, system:kube-proxy, to system:node-proxier.
func KubeProxy(in Inputs) (service.Service, error) {
	at := in.Layout.KubeProxy
	conf, err := in.byPath(at.Kubeconfig, in.server(), pki.KubeProxyClient)
	if err != nil {
		return service.Service{}, err
	}
	config, err := renderWith(proxyConfiguration(in, at.Kubeconfig), "spec.kubeProxyConfiguration", in.Spec.KubeProxyConfiguration)
	if err != nil {
		return service.Service{}, err
	}
	return service.UnitService(in.Layout.Unit(model.KubeProxy), service.Unit{
		Cluster:     in.Cluster,
		Description: "Kubernetes service proxy",
		Docs:        "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-proxy/",
		Exec:        service.CommandLine(in.Layout.Binary("kube-proxy"), map[string]string{"config": at.Config}, in.extra("kube-proxy")),
		Service:     slices.Concat([]string{service.StateDirectory(at.Root)}, proxyBounds, pings, in.environment("kube-proxy")),
	}, []string{pki.KubeProxyClient}, conf,
		service.File{File: host.File{Path: at.Config, Content: config}}), nil
}

func proxyConfiguration(in Inputs, kubeconfig string) proxy.KubeProxyConfiguration {
	return proxy.KubeProxyConfiguration{
		TypeMeta:         metav1.TypeMeta{APIVersion: proxy.SchemeGroupVersion.String(), Kind: "KubeProxyConfiguration"},
		ClientConnection: component.ClientConnectionConfiguration{Kubeconfig: kubeconfig},
		HostnameOverride: in.Self.Name,
		Mode:             proxy.ProxyMode(in.Spec.Network.ProxyMode),
		DetectLocalMode:  "ClusterCIDR",
		ClusterCIDR:      in.Spec.Network.PodCIDR,
	}
}

// proxyDocument returns the configuration of kubeadm's kube-proxy DaemonSet. kubeadm supplies the host name and the kubeconfig.
func proxyDocument(in Inputs) ([]byte, error) {
	in.Self.Name = ""
	return renderWith(proxyConfiguration(in, ""), "spec.kubeProxyConfiguration", in.Spec.KubeProxyConfiguration)
}
