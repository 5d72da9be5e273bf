package kubeconfig

import (
	"errors"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/internal/node/edit"
)

// Current returns the cluster and user of the current context, and whether both exist.
func Current(c *api.Config) (cluster *api.Cluster, user *api.AuthInfo, whole bool) {
	if at := c.Contexts[c.CurrentContext]; at != nil {
		cluster, user = c.Clusters[at.Cluster], c.AuthInfos[at.AuthInfo]
	}
	return cluster, user, cluster != nil && user != nil
}

// Server returns the server of a kubeconfig's current context.
func Server(text []byte) (string, error) {
	c, err := clientcmd.Load(text)
	if err != nil {
		return "", err
	}
	if cluster, _, _ := Current(c); cluster != nil {
		return cluster.Server, nil
	}
	for _, cluster := range c.Clusters { // a discovery kubeconfig has no users
		if len(c.Clusters) == 1 {
			return cluster.Server, nil
		}
	}
	return "", errors.New("it has no current context; set one with kubectl config use-context")
}

// SetServer changes the server that Server returns.
func SetServer(text []byte, server string) ([]byte, error) {
	if _, err := Server(text); err != nil {
		return nil, err
	}
	return edit.SetInUse(text, edit.Server, server)
}
