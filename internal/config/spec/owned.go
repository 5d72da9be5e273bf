package spec

import "strings"

// owned lists the flags that quorate manages, and why the file cannot set them: either another key controls them, or the cluster would
// break. Each line has the form "component: reason: flags".
var owned = parseOwned(`
etcd: quorate decides where etcd's files are stored: data-dir wal-dir config-file
etcd: quorate controls etcd membership: name initial-cluster initial-cluster-state initial-cluster-token force-new-cluster discovery discovery-srv discovery-endpoints
etcd: it is derived from the host's internalAddress: initial-advertise-peer-urls advertise-client-urls listen-peer-urls listen-client-urls
etcd: other components depend on it: listen-metrics-urls
etcd: quorate issues the certificates: cert-file key-file trusted-ca-file client-cert-auth peer-cert-file peer-key-file peer-trusted-ca-file peer-client-cert-auth auto-tls peer-auto-tls
kube-apiserver: quorate writes the authentication configuration: authentication-config anonymous-auth
kube-apiserver: it is derived from the hosts that run etcd: etcd-servers
kube-apiserver: quorate issues the certificates: etcd-cafile etcd-certfile etcd-keyfile tls-cert-file tls-private-key-file cert-dir client-ca-file kubelet-client-certificate kubelet-client-key kubelet-certificate-authority proxy-client-cert-file proxy-client-key-file requestheader-client-ca-file
kube-apiserver: quorate keeps the service account keys identical on every host: service-account-key-file service-account-signing-key-file service-account-issuer
kube-apiserver: it is derived from the host's internalAddress: advertise-address bind-address secure-port
kube-apiserver: it is set by spec.network.serviceCIDR: service-cluster-ip-range
kube-apiserver: it is set by spec.network.nodePortRange: service-node-port-range
kube-apiserver: it is set by spec.encryption: encryption-provider-config
kube-apiserver: it is set by spec.security: admission-control-config-file
kube-controller-manager: quorate writes the kubeconfig: kubeconfig authentication-kubeconfig authorization-kubeconfig master
kube-controller-manager: quorate issues the certificates: tls-cert-file tls-private-key-file cert-dir client-ca-file requestheader-client-ca-file root-ca-file cluster-signing-cert-file cluster-signing-key-file service-account-private-key-file
kube-controller-manager: leader election is required: leader-elect
kube-controller-manager: it is set by spec.network: cluster-cidr node-cidr-mask-size node-cidr-mask-size-ipv4 service-cluster-ip-range allocate-node-cidrs
kube-controller-manager: other components depend on it: bind-address secure-port
kube-scheduler: quorate writes the kubeconfig: kubeconfig authentication-kubeconfig authorization-kubeconfig master
kube-scheduler: quorate writes the configuration: config
kube-scheduler: quorate issues the certificates: tls-cert-file tls-private-key-file cert-dir client-ca-file requestheader-client-ca-file
kube-scheduler: leader election is required: leader-elect
kube-scheduler: other components depend on it: bind-address secure-port
kubelet: it is set by spec.kubeletConfiguration: config config-dir
kubelet: quorate writes the kubeconfig: kubeconfig bootstrap-kubeconfig
kubelet: quorate issues the certificates: cert-dir client-ca-file tls-cert-file tls-private-key-file
kubelet: it is derived from the host's name: hostname-override
kubelet: it is derived from the host's internalAddress: node-ip
kubelet: quorate configures the container runtime: container-runtime-endpoint root-dir
kube-proxy: it is set by spec.kubeProxyConfiguration: config
kube-proxy: quorate writes the kubeconfig: kubeconfig master
kube-proxy: it is derived from the host's name: hostname-override
kube-proxy: it is set by spec.network: proxy-mode cluster-cidr
`)

// ownedFields is like owned for the fields of component configurations, by path.
var ownedFields = parseOwned(`
kubeletConfiguration: it is set by spec.network.dnsDomain: clusterDomain
kubeletConfiguration: it is set by spec.network.podCIDR: podCIDR
kubeletConfiguration: quorate issues the certificates: authentication.x509.clientCAFile tlsCertFile tlsPrivateKeyFile
kubeletConfiguration: quorate configures the container runtime: containerRuntimeEndpoint cgroupDriver
kubeletConfiguration: other components depend on it: port
kubeSchedulerConfiguration: quorate writes the kubeconfig: clientConnection.kubeconfig
kubeSchedulerConfiguration: leader election is required: leaderElection.leaderElect
kubeProxyConfiguration: it is set by spec.network.proxyMode: mode
kubeProxyConfiguration: it is set by spec.network.podCIDR: clusterCIDR
kubeProxyConfiguration: it is derived from the host's name: hostnameOverride
kubeProxyConfiguration: quorate writes the kubeconfig: clientConnection.kubeconfig
`)

// parseOwned turns the table into component → flag → reason.
func parseOwned(table string) map[string]map[string]string {
	out := map[string]map[string]string{}
	for line := range strings.Lines(strings.TrimSpace(table)) {
		component, rest, _ := strings.Cut(line, ": ")
		reason, flags, _ := strings.Cut(rest, ": ")
		if out[component] == nil {
			out[component] = map[string]string{}
		}
		for _, flag := range strings.Fields(flags) {
			out[component][flag] = reason
		}
	}
	return out
}
