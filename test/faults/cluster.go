package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/test/benchlab"
)

var controlPlanes = []string{"cp1", "cp2", "cp3"}

// cluster is a lab cluster with one kind of load balancer.
type cluster struct {
	*benchlab.Lab
	kind kind
	tls  *tls.Config // of an administrator
}

func (c *cluster) create(ctx context.Context) error {
	if err := cmp.Or(c.Set("flavour", c.kind.flavour), c.Replace(`\nspec:\n`, "$0  loadBalancer: {kind: "+c.kind.balancer+"}\n")); err != nil {
		return err
	}
	if err := c.converge(ctx); err != nil {
		return err
	}
	path := c.File + ".kubeconfig"
	defer os.Remove(path)
	if _, err := c.Quorate(ctx, "kubeconfig", "--host", "cp1", "--to", path); err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", path)
	if err != nil {
		return err
	}
	if c.tls, err = rest.TLSConfigFor(config); err != nil || c.kind.port != haproxyPort {
		return err
	}
	return c.installHAProxy(ctx)
}

// converge repeats apply until it succeeds, at most four times.
func (c *cluster) converge(ctx context.Context) (err error) {
	for range 4 {
		if _, err = c.Apply(ctx); err == nil {
			break
		}
	}
	return err
}

// via configures requests that a host sends to an address.
func (c *cluster) via(from host.Host, address string) traffic.Config {
	return traffic.Config{TLS: c.tls, Limit: 5 * time.Second,
		Dial: func(ctx context.Context) (net.Conn, error) { return from.Dial(ctx, "tcp", address) }}
}

// notReady returns the nodes, other than the broken one, that are not Ready or whose readiness has changed since the fault.
// Polling throughout the trial would cost more CPU than the clients do.
func (c *cluster) notReady(ctx context.Context, from host.Host, broken string, since time.Time) (out []string, err error) {
	var nodes corev1.NodeList
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		limited, cancel := context.WithTimeout(ctx, 5*time.Second)
		err = c.via(from, apiServer).Open().Do(limited, http.MethodGet, "/api/v1/nodes", nil, &nodes)
		if cancel(); err == nil || time.Now().After(end) {
			break
		}
	}
	for _, n := range nodes.Items {
		stable := n.Name == broken
		for _, is := range n.Status.Conditions {
			stable = stable || is.Type == corev1.NodeReady && is.Status == corev1.ConditionTrue && !is.LastTransitionTime.After(since)
		}
		if !stable {
			out = append(out, n.Name)
		}
	}
	return out, err
}

func (c *cluster) leader(ctx context.Context) (string, error) {
	r, err := c.Quorate(ctx, "etcd", "status", "-o", "json")
	var s struct{ Members []struct{ Host, Role string } }
	if err := cmp.Or(err, json.Unmarshal([]byte(r.Out), &s)); err != nil {
		return "", err
	}
	for _, m := range s.Members {
		if m.Role == "leader" {
			return m.Host, nil
		}
	}
	return "", errors.New("etcd has no leader")
}
