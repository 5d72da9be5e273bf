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
func KubeProxy(sc Inputs) (service.Service, error) {
	at := sc.Layout.KubeProxy
	conf, err := sc.byPath(at.Kubeconfig, sc.server(), pki.KubeProxyClient)
	if err != nil {
		return service.Service{}, err
	}
	config, err := renderWith(proxyConfiguration(sc, at.Kubeconfig), "spec.kubeProxyConfiguration", sc.Spec.KubeProxyConfiguration)
	if err != nil {
		return service.Service{}, err
	}
	return service.UnitService(sc.Layout.Unit(model.KubeProxy), service.Unit{
		Cluster:     sc.Cluster,
		Description: "Kubernetes service proxy",
		Docs:        "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-proxy/",
		Exec:        service.CommandLine(sc.Layout.Binary("kube-proxy"), map[string]string{"config": at.Config}, sc.extra("kube-proxy")),
		Service:     slices.Concat([]string{service.StateDirectory(at.Root)}, proxyBounds, pings, sc.environment("kube-proxy")),
	}, []string{pki.KubeProxyClient}, conf,
		service.File{File: host.File{Path: at.Config, Content: config}}), nil
}

func proxyConfiguration(sc Inputs, kubeconfig string) proxy.KubeProxyConfiguration {
	return proxy.KubeProxyConfiguration{
		TypeMeta:         metav1.TypeMeta{APIVersion: proxy.SchemeGroupVersion.String(), Kind: "KubeProxyConfiguration"},
		ClientConnection: component.ClientConnectionConfiguration{Kubeconfig: kubeconfig},
		HostnameOverride: sc.Self.Name,
		Mode:             proxy.ProxyMode(sc.Spec.Network.ProxyMode),
		DetectLocalMode:  "ClusterCIDR",
		ClusterCIDR:      sc.Spec.Network.PodCIDR,
	}
}

// proxyDocument returns the configuration of kubeadm's kube-proxy DaemonSet. kubeadm supplies the host name and the kubeconfig.
func proxyDocument(sc Inputs) ([]byte, error) {
	sc.Self.Name = ""
	return renderWith(proxyConfiguration(sc, ""), "spec.kubeProxyConfiguration", sc.Spec.KubeProxyConfiguration)
}
