package layout

import "path"

// ServerPEM is the kubelet's link to its newest serving certificate, which exists only with serverTLSBootstrap.
func (k Kubelet) ServerPEM() string {
	return path.Join(path.Dir(k.ClientPEM), "kubelet-server-current.pem")
}

// BalancerConfigs are shell globs for the load balancer configuration files of distributions. For the files that quorate writes, see
// Layout.BalancerConfigs.
var BalancerConfigs = []string{"/etc/nginx/nginx.conf", "/etc/nginx/*.d/*.conf", "/etc/nginx/stream*/*", "/etc/haproxy/*.cfg",
	"/etc/haproxy/*.d/*.cfg", "/etc/keepalived/keepalived.conf", "/etc/keepalived/*.d/*.conf"}

// ProxyConfigs are the files that nginx and HAProxy read by default, from a distribution's package or in their official images.
var ProxyConfigs = map[string][]string{"nginx": {"/etc/nginx/nginx.conf"},
	"haproxy": {"/usr/local/etc/haproxy/haproxy.cfg", "/etc/haproxy/haproxy.cfg"}}

// ResolvConfs are the files between which quorate chooses for a kubelet's resolvConf.
var ResolvConfs = []string{"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"}

// References are shell globs for the places where users' files may refer to a cluster's servers: configuration, cron jobs, and
// kubeconfigs in home directories.
var References = []string{"/etc", "/var/spool/cron", "/root/.kube", "/home/*/.kube"}

// AddedCAs is where an administrator adds CAs to the trust store of Debian and Ubuntu. Other distributions have that under /etc.
const AddedCAs = "/usr/local/share/ca-certificates"

// OwnReferences are path prefixes within References where the operating system records the host's own address.
var OwnReferences = []string{"/etc/hosts$", "/etc/systemd/network/", "/etc/network/"}

// BalancerConfigs returns the load balancer configuration files that quorate writes.
func (l Layout) BalancerConfigs() []string {
	return []string{l.Nginx.Config, l.HAProxy.Config, l.Keepalived.Config}
}
