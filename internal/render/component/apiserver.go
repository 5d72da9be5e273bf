package component

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apiserver "k8s.io/apiserver/pkg/apis/apiserver/v1"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
)

// EncryptionFlag is the API server's flag for its encryption configuration.
const EncryptionFlag = "encryption-provider-config"

// APIServer renders kube-apiserver for a control plane node. The server reloads its serving certificate, encryption configuration and CAs
// by itself, but must be restarted when --etcd-servers changes.
func APIServer(in Inputs) (service.Service, error) {
	root := in.Layout
	in.Layout = root.For(model.APIServer)
	at, flags := in.Layout.APIServer, apiServerFlags(in)
	files, err := apiServerFiles(in)
	if err != nil {
		return service.Service{}, err
	}
	extra := in.extra("kube-apiserver")
	maps.DeleteFunc(extra, func(flag, _ string) bool { return spec.IsOIDCFlag(flag) }) // see jwtAuthenticators
	s := service.UnitService(in.Layout.Unit(model.APIServer), service.Unit{
		Cluster:     in.Cluster,
		Description: "Kubernetes API server",
		After:       afterBalancer(in),
		Docs:        "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-apiserver/",
		Exec:        service.CommandLine(in.Layout.Binary("kube-apiserver"), flags, extra),
		Service: append([]string{
			// The server notifies systemd once it serves (k8s.io/apiserver: SdNotify). Without etcd, it waits and eventually exits by
			// itself.
			"Type=notify",
			"TimeoutStartSec=5min",
			// Enough for shutdown-delay-duration and requests in flight. A client that follows a log would otherwise delay the stop by a
			// minute.
			"TimeoutStopSec=20s",
			"LimitNOFILE=65536",
			service.LogsDirectory(at.Logs),
			"LogsDirectoryMode=0750",
		}, slices.Concat(onlyReady(at.Port), confined, []string{
			"SystemCallFilter=@chown", // lumberjack calls chown when it rotates the audit log
		}, in.environment("kube-apiserver"))...),
	}, apiServerCerts, files...)
	s.OOMScore = criticalOOMScore
	return private(s, root, model.APIServer, slices.Collect(maps.Values(flags))...), nil
}

var apiServerCerts = []string{pki.APIServer, pki.APIServerEtcdClient, pki.APIServerKubeletClient, pki.FrontProxyClient}

// apiServerFiles returns the configuration files that the API server reads at startup. The audit policy comes first.
func apiServerFiles(in Inputs) ([]service.File, error) {
	at := in.Layout.APIServer
	if len(in.EtcdMembers) == 0 {
		return nil, fmt.Errorf("kube-apiserver of %s: no etcd member to connect to; bring up etcd first", in.Self.Name)
	}
	type document struct {
		path  string
		typed any
	}
	all := []document{{at.AuditPolicy, auditPolicy()}, {at.Authentication, healthOnly(in)}}
	if in.Spec.Hardened() {
		config, err := podSecurity(in.Spec.Security)
		if err != nil {
			return nil, err
		}
		all = append(all, document{at.Admission, config})
	}
	var files []service.File
	for _, d := range all {
		text, err := Render(d.typed)
		if jwt := jwtAuthenticators(in.Spec.Components["kube-apiserver"].ExtraArgs); jwt != nil && d.path == at.Authentication {
			// Pass them as user overrides, because Render drops empty strings and the API server requires even an empty prefix.
			text, err = renderWith(healthOnly(in), "spec.components.kube-apiserver.extraArgs", map[string]any{"jwt": jwt})
		}
		if err != nil {
			return nil, fmt.Errorf("write %s: %w", d.path, err)
		}
		files = append(files, service.File{File: host.File{Path: d.path, Content: text}})
	}
	return files, nil
}

// apiServerFlags returns the API server's flags. None is deprecated in v1.36 (cmd/kube-apiserver, k8s.io/apiserver/pkg/server/options).
func apiServerFlags(in Inputs) map[string]string {
	flags := apiServerDefaults(in)
	if in.Spec.Hardened() {
		flags["admission-control-config-file"] = in.Layout.APIServer.Admission
		flags["enable-admission-plugins"] += ",DenyServiceExternalIPs"
		flags["tls-cipher-suites"] = strings.Join(strongCiphers, ",")
	}
	return flags
}

func apiServerDefaults(in Inputs) map[string]string {
	at := in.Layout
	return map[string]string{
		"advertise-address": in.Self.Address,
		"bind-address":      in.anyAddress(),
		"secure-port":       at.APIServer.Port,
		"allow-privileged":  "true",

		"etcd-servers":  etcdServers(in),
		"etcd-cafile":   at.PKI.EtcdCA.Cert,
		"etcd-certfile": at.PKI.Leaf(pki.APIServerEtcdClient).Cert,
		"etcd-keyfile":  at.PKI.Leaf(pki.APIServerEtcdClient).Key,

		"encryption-provider-config":                  at.PKI.Encryption,
		"encryption-provider-config-automatic-reload": "true",

		"tls-cert-file":        at.PKI.Leaf(pki.APIServer).Cert,
		"tls-private-key-file": at.PKI.Leaf(pki.APIServer).Key,
		"tls-min-version":      "VersionTLS12",
		"client-ca-file":       at.PKI.CA.Cert,

		"kubelet-certificate-authority":   at.PKI.CA.Cert,
		"kubelet-client-certificate":      at.PKI.Leaf(pki.APIServerKubeletClient).Cert,
		"kubelet-client-key":              at.PKI.Leaf(pki.APIServerKubeletClient).Key,
		"kubelet-preferred-address-types": "InternalIP,Hostname",
		"kubelet-timeout":                 "10s",

		// The aggregation layer routes to endpoints, so that it also works on a control plane node without kube-proxy.
		"enable-aggregator-routing":          "true",
		"proxy-client-cert-file":             at.PKI.Leaf(pki.FrontProxyClient).Cert,
		"proxy-client-key-file":              at.PKI.Leaf(pki.FrontProxyClient).Key,
		"requestheader-allowed-names":        pki.FrontProxyUser,
		"requestheader-client-ca-file":       at.PKI.FrontProxyCA.Cert,
		"requestheader-extra-headers-prefix": "X-Remote-Extra-",
		"requestheader-group-headers":        "X-Remote-Group",
		"requestheader-username-headers":     "X-Remote-User",

		"authentication-config":       at.APIServer.Authentication,
		"authorization-mode":          "Node,RBAC",
		"enable-admission-plugins":    "NodeRestriction",
		"enable-bootstrap-token-auth": "true",

		// Pod tokens expire at the requested time, instead of being extended to a year.
		"service-account-extend-token-expiration": "false",

		"service-account-issuer":           in.Issuer(),
		"service-account-key-file":         at.PKI.SAPub,
		"service-account-signing-key-file": at.PKI.SAKey,
		"service-cluster-ip-range":         in.Spec.Network.ServiceCIDR,
		"service-node-port-range":          in.Spec.Network.NodePortRange,

		"audit-policy-file":          at.APIServer.AuditPolicy,
		"audit-log-path":             at.APIServer.AuditLog,
		"audit-log-maxage":           "30", // CIS Kubernetes benchmark, 1.2.17 and 1.2.18
		"audit-log-maxbackup":        "10",
		"audit-log-maxsize":          "100",
		"audit-log-mode":             "batch",
		"audit-log-truncate-enabled": "true",

		"default-not-ready-toleration-seconds":   "300",
		"default-unreachable-toleration-seconds": "300",
		"event-ttl":                              "24h",
		"max-requests-inflight":                  "800",
		"max-mutating-requests-inflight":         "400",
		"profiling":                              "false",

		// One request in a thousand tells its HTTP/2 client to reconnect, so that load returns to a server that was down.
		"goaway-chance": "0.001",
		// On shutdown, /readyz fails but requests are still served, until every kube-proxy has dropped this endpoint (it syncs once a
		// second) and load balancers with active checks have taken it out of rotation. Then the listener closes at once, so that
		// node-local load balancers are refused and try the next server (shutdown-send-retry-after would respond with 429 instead).
		// Watches are ended, and reconnect elsewhere.
		"shutdown-delay-duration":                 "3s",
		"shutdown-watch-termination-grace-period": "5s",
	}
}

// afterBalancer orders the API server after quorate-lb, its route to etcd, so that quorate-lb starts first and stops last.
func afterBalancer(in Inputs) []string {
	if !in.Builtin() {
		return nil
	}
	return []string{in.Layout.Service(model.Balancer)}
}

// etcdServers returns the value of --etcd-servers: with the builtin load balancer, its local address, which never changes; otherwise all
// members, the local one first.
func etcdServers(in Inputs) string {
	if in.Builtin() {
		return "https://" + net.JoinHostPort(layout.Loopback, in.Layout.Balancer.EtcdPort)
	}
	var own, others []string
	for _, m := range in.EtcdMembers {
		if m.Name == in.Self.Name {
			own = append(own, in.Layout.Etcd.ClientURL(m.Address))
		} else {
			others = append(others, in.Layout.Etcd.ClientURL(m.Address))
		}
	}
	return strings.Join(append(own, others...), ",")
}

// healthOnly restricts anonymous requests to the health endpoints, whatever is bound to system:unauthenticated (KEP-4633; the feature and
// the v1 API are stable since v1.34). Load balancers and diagnostics therefore need no certificate for them.
func healthOnly(in Inputs) apiserver.AuthenticationConfiguration {
	version := apiserver.SchemeGroupVersion.String()
	if in.before("v1.34") {
		version = strings.Replace(version, "/v1", "/v1beta1", 1)
	}
	return apiserver.AuthenticationConfiguration{
		TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: "AuthenticationConfiguration"},
		JWT:      []apiserver.JWTAuthenticator{},
		Anonymous: &apiserver.AnonymousAuthConfig{Enabled: true, Conditions: []apiserver.AnonymousAuthCondition{
			{Path: "/livez"}, {Path: "/readyz"}, {Path: "/healthz"},
		}},
	}
}
