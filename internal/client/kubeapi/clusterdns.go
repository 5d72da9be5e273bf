package kubeapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// DNSService finds the Service of cluster DNS, regardless of what its installer named it.
func DNSService(services []corev1.Service) (corev1.Service, bool) {
	all := lists.Where(services, func(s corev1.Service) bool {
		return s.Namespace == metav1.NamespaceSystem && net.ParseIP(s.Spec.ClusterIP) != nil && HasDNSPort(s, corev1.ProtocolUDP)
	})
	if s, found := lists.Find(all, func(s corev1.Service) bool { return s.Name == "kube-dns" || s.Name == "coredns" }); found {
		return s, true
	}
	return lists.Find(all, func(corev1.Service) bool { return true })
}

// DNSPods returns the pods of cluster DNS: those with the conventional label or, if none remains, those that its Service selects.
func (c *Client) DNSPods(ctx context.Context) ([]corev1.Pod, error) {
	pods, err := c.dnsPodsByLabel(ctx)
	notEnded := func(p corev1.Pod) bool {
		return p.Status.Phase != corev1.PodFailed && p.Status.Phase != corev1.PodSucceeded
	}
	if err != nil || slices.ContainsFunc(pods, notEnded) {
		return pods, err
	}
	return c.dnsPodsByService(ctx)
}

func (c *Client) dnsPodsByLabel(ctx context.Context) ([]corev1.Pod, error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()

	return c.labelled(ctx, metav1.NamespaceSystem, "k8s-app=kube-dns")
}

func (c *Client) dnsPodsByService(ctx context.Context) ([]corev1.Pod, error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()

	services, err := List[corev1.Service](ctx, c.Raw, "/api/v1/namespaces/kube-system/services", nil, nil)
	dns, _ := DNSService(services)
	if err != nil || len(dns.Spec.Selector) == 0 {
		return nil, err
	}
	return c.labelled(ctx, metav1.NamespaceSystem, labels.FormatLabels(dns.Spec.Selector))
}

// HasDNSPort reports whether a Service has port 53.
func HasDNSPort(s corev1.Service, protocol corev1.Protocol) bool {
	return slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == 53 && p.Protocol == protocol })
}

// KubeletDNS has the settings from which a kubelet writes its pods' resolv.conf.
type KubeletDNS struct {
	ClusterDNS    []string
	ClusterDomain string
	ResolvConf    string
}

// ReadKubeletDNS queries a running kubelet through the API server. The result is nil if the kubelet responds without its settings.
func ReadKubeletDNS(ctx context.Context, get Getter, node string) (*KubeletDNS, error) {
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()

	text, err := get(ctx, NodePath(node)+"/proxy/configz", nil)
	switch {
	case apierrors.IsMethodNotSupported(err): // enableDebuggingHandlers is off
		return nil, nil
	case err != nil && ctx.Err() != nil:
		return nil, fmt.Errorf("no response within %s", limits.Stretch(limits.Query))
	case err != nil:
		return nil, err
	}

	var live struct{ KubeletConfig KubeletDNS }
	if err := json.Unmarshal(text, &live); err != nil {
		return nil, err
	}
	return &live.KubeletConfig, nil
}
