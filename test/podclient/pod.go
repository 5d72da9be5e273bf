// Package podclient runs client-go clients of the kubernetes Service in the network namespace of a real pod on a lab host. Their
// packets take the same path as those of the pod's containers: the node forwards them, and its own processes do not see the sockets.
package podclient

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/test/benchlab"
)

// Pod is the network of a running pod.
type Pod struct {
	Service string // the address and port of the kubernetes Service

	network      *os.File
	credentials  rest.TLSClientConfig
	certificates map[string]*x509.Certificate // of the API servers, by host name
}

// Manifest is a pod that does nothing. It runs CoreDNS, because every node has that image.
func Manifest(node, dnsImage string) *corev1.Pod {
	return &corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "api-client"},
		Spec:       corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "idle", Image: dnsImage}}}}
}

// Enter opens the network of a pod. It fails if the pod has not started yet.
func Enter(p *corev1.Pod, service string, credentials rest.TLSClientConfig) (*Pod, error) {
	has := func(file, text string) bool {
		all, _ := os.ReadFile(file)
		return text != "" && strings.Contains(strings.ReplaceAll(string(all), "_", "-"), text)
	}
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		if p.Status.Phase == corev1.PodRunning && has(dir+"/cgroup", string(p.UID)) && has(dir+"/comm", "coredns") {
			network, err := os.Open(dir + "/ns/net")
			return &Pod{Service: service, network: network, credentials: credentials, certificates: map[string]*x509.Certificate{}}, err
		}
	}
	return nil, errors.New("the pod is not running")
}

// Close releases the pod's network.
func (p *Pod) Close() error { return p.network.Close() }

// AddServer fetches the certificate of a host's API server, by which clients know that they are connected to it.
func (p *Pod) AddServer(ctx context.Context, name, address string) error {
	config, err := rest.TLSConfigFor(&rest.Config{TLSClientConfig: p.credentials})
	if err != nil {
		return err
	}
	socket, err := p.Dial(ctx, "tcp", net.JoinHostPort(address, "6443"))
	if err != nil {
		return err
	}
	defer socket.Close()
	config.ServerName = "kubernetes"
	conn := tls.Client(socket, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		return err
	}
	p.certificates[name] = conn.ConnectionState().PeerCertificates[0]
	return nil
}

// Dial connects to an IP address from the pod, with the timeouts of client-go.
func (p *Pod) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second}
	return benchlab.InNetwork(p.network, func() (net.Conn, error) { return dialer.DialContext(ctx, network, address) })
}
