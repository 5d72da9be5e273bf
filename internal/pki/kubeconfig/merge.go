package kubeconfig

import (
	"bytes"
	"fmt"
	"net"
	"net/url"

	"k8s.io/client-go/tools/clientcmd"
	api "k8s.io/client-go/tools/clientcmd/api"
)

// MergeKubeconfig adds the single entry in add to old, makes its context current, and returns the context's name. It replaces
// entries with the same names for the same cluster, and keeps everything else. If another cluster has those names, the new entry
// is numbered. old may be empty.
func MergeKubeconfig(old, add []byte) (merged []byte, context string, err error) {
	into, err := clientcmd.Load(old)
	if err != nil {
		return nil, "", fmt.Errorf("read the existing kubeconfig: %w; correct it, or write to another file", err)
	}
	from, err := clientcmd.Load(add)
	if err != nil {
		return nil, "", fmt.Errorf("read the new kubeconfig: %w", err)
	}
	cluster, user, whole := Current(from)
	if !whole {
		return nil, "", fmt.Errorf("the new kubeconfig has no complete context %q", from.CurrentContext)
	}
	names := func(n int) (context string, to api.Context) {
		context, to = from.CurrentContext, *from.Contexts[from.CurrentContext]
		if n > 1 {
			end := fmt.Sprintf("-%d", n)
			context, to.Cluster, to.AuthInfo = context+end, to.Cluster+end, to.AuthInfo+end
		}
		return context, to
	}
	n := 1
	context, to := names(n)
	for ; taken(into, context, to, cluster); context, to = names(n) {
		n++
	}
	into.Clusters[to.Cluster], into.AuthInfos[to.AuthInfo], into.Contexts[context] = cluster, user, &to
	into.CurrentContext = context
	merged, err = clientcmd.Write(*into)
	return merged, context, err
}

// taken reports whether another cluster uses one of the names.
func taken(c *api.Config, context string, names api.Context, cluster *api.Cluster) bool {
	others := func(name string) bool {
		found := c.Clusters[name]
		return found != nil && !same(found, cluster)
	}
	if others(names.Cluster) {
		return true
	}
	for name, at := range c.Contexts {
		if (name == context || at.AuthInfo == names.AuthInfo) && others(at.Cluster) {
			return true
		}
	}
	return false
}

// same reports whether two entries are for one cluster: they trust the same CA, or have the same address, because a recreated
// cluster has a new CA. A local address does not count, because it may be a tunnel to any cluster.
func same(a, b *api.Cluster) bool {
	ca := bytes.TrimSpace(a.CertificateAuthorityData)
	if len(ca) > 0 && bytes.Equal(ca, bytes.TrimSpace(b.CertificateAuthorityData)) {
		return true
	}
	u, err := url.Parse(a.Server)
	if err != nil || a.Server != b.Server {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	return u.Hostname() != "localhost" && (ip == nil || !ip.IsLoopback())
}
