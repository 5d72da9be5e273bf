//go:build lab

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/test/podclient"
)

func iptablesMode(f *spec.Cluster) { f.Spec.Network.ProxyMode = "iptables" }

// testPodFailover: a pod's connections to the kubernetes Service leave an API server that hangs, and a node that drops all packets.
// They return to it afterwards, even if the failover itself hangs. make bench-faults measures how long all that takes.
func testPodFailover(t *testing.T, c *cluster) {
	pod := c.clientPod(t, "w1")
	heal := func(victim string) {
		c.heal(t, victim)
		c.doorsSteady(t, c.of("")...)
		c.endpoints(t, "w1", c.controlPlanes()...)
	}
	failsOver(t, pod, "cp2", func() error {
		_, err := c.try(t.Context(), "cp2", `kill -STOP $(pidof kube-apiserver)`) // it may be a static pod
		return err
	})
	c.on(t, "cp2", `kill -CONT $(pidof kube-apiserver)`)
	heal("cp2")
	failsOver(t, pod, "cp3", func() error { return c.Cut(t.Context(), "cp3") })

	t.Log("the failover hangs while it avoids cp3")
	c.on(t, "w1", `systemctl kill -s STOP quorate-lb-failover`)
	heal("cp3")
	eventually(t, "the pod reaches cp3 again", func() error {
		server, err := connectOnce(t, pod)
		if err == nil && server != "cp3" {
			err = fmt.Errorf("it reached %s", server)
		}
		return err
	})
	c.on(t, "w1", `systemctl kill -s CONT quorate-lb-failover`)
	c.kubectl(t, "w1", "-n", "kube-system", "delete", "pod", podclient.Manifest("", "").Name)
	c.settles(t)
}

// failsOver breaks an API server that has the pod's connections. Without the failover, they would end with an HTTP/2 timeout instead of
// a reset, and a third of the new connections would fail until the server's lease expires. It returns the time until the reset.
func failsOver(t *testing.T, pod *podclient.Pod, victim string, breaks func() error) time.Duration {
	t.Helper()
	var clients podclient.Clients
	defer func() { clients.Stop() }()
	eventually(t, "the pod's clients connect to "+victim, func() error {
		clients.Stop()
		clients = podclient.Clients{}
		err := clients.Start(t.Context(), pod, victim)
		if err == nil && clients.Moved(time.Now()) {
			err = errors.New("one has moved on")
		}
		return err
	})
	began := time.Now()
	if err := breaks(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the idle watch ends", func() error {
		if clients.Watch.Ended() == nil {
			return errors.New("it is still open")
		}
		return nil
	})
	if err := clients.Watch.Ended().Err; !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the idle watch ended with %v, want a reset", err)
	}
	for range 20 {
		if _, err := connectOnce(t, pod); err != nil {
			t.Fatalf("a new connection failed after the reset: %v", err)
		}
	}
	eventually(t, "the controller reaches another server", func() error {
		if end := clients.Controller.Ended(); end != nil {
			t.Fatalf("the controller %v", end.Err)
		}
		if clients.Controller.ServerAt(time.Now()) == victim {
			return errors.New("it has not")
		}
		return nil
	})
	return clients.Watch.Ended().At.Sub(began)
}

// connectOnce makes a request that does not need etcd on a new connection, and returns the host that responded.
func connectOnce(t *testing.T, pod *podclient.Pod) (string, error) {
	conn, err := pod.NewConnection()
	if err != nil {
		return "", err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	err = conn.Get(ctx, "/version")
	return conn.ServerAt(time.Now()), err
}

// clientPod starts a pod on a node, and opens its network.
func (c *cluster) clientPod(t *testing.T, node string) (pod *podclient.Pod) {
	t.Helper()
	get := func(what, namespace, name, path string) string {
		return c.kubectl(t, node, "get", what, name, "-n", namespace, "-o", "jsonpath="+path)
	}
	service := net.JoinHostPort(get("service", "default", "kubernetes", "{.spec.clusterIP}"), "443")
	manifest := podclient.Manifest(node, get("deployment", "kube-system", "coredns", "{.spec.template.spec.containers[0].image}"))
	text, err := json.Marshal(manifest)
	cert, key, errKey := pki.AdminClient(c.pki, "e2e", time.Hour, time.Now())
	if err := errors.Join(err, errKey); err != nil {
		t.Fatal(err)
	}
	c.create(t, node, string(text))
	eventually(t, "the pod runs", func() (err error) {
		var p corev1.Pod
		if err = json.Unmarshal([]byte(get("pod", manifest.Namespace, manifest.Name, "{}")), &p); err == nil {
			pod, err = podclient.Enter(&p, service, rest.TLSClientConfig{CAData: c.pki.CA.Cert, CertData: cert, KeyData: key})
		}
		return err
	})
	t.Cleanup(func() { pod.Close() })
	for _, name := range c.controlPlanes() {
		if err := pod.AddServer(t.Context(), name, c.address(t, name)); err != nil {
			t.Fatal(err)
		}
	}
	return pod
}
