package units

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
)

func TestFindFollowsOnlyTheClustersOwnPools(t *testing.T) {
	const nginx = `stream {
	upstream api { server 10.0.0.21:6443; }
	upstream proxies { server 10.0.0.22:7443; }
	upstream etcd { server 10.0.0.23:2379; }
	upstream database { server 10.0.0.99:5432; }
	server { listen 9443; proxy_pass api; }
	server { listen 127.0.0.1:8443; proxy_pass proxies; }
	server { listen 12379; proxy_pass etcd; }
	server { listen 5432; proxy_pass database; }
}
`
	const haproxy = `listen api
	bind :6443
	server cp4 10.0.0.24 check port 6443
listen database
	bind :5432
	server db 10.0.0.99:5432
`

	for config, want := range map[string][]string{
		nginx:   {"10.0.0.12", "10.0.0.13", "10.0.0.21", "10.0.0.22", "10.0.0.23"},
		haproxy: {"10.0.0.12", "10.0.0.13", "10.0.0.24"},
	} {
		seed := controlPlane(t, "cp1", "10.0.0.11", map[string]string{"balancer /data/k8s/kube-nginx/kube-nginx.conf": config})

		var tried []string
		Find(t.Context(), []host.Host{seed}, nil, func(name, address string) host.Host {
			tried = append(tried, address)
			h := hosttest.New(name)
			h.Exit(1, "no route to host")
			return h
		})

		if !slices.Equal(tried, want) {
			t.Errorf("connected to %v, want %v, with:\n%s", tried, want, config)
		}
	}
}
