package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/wait"
	"quorate.dev/quorate/test/podclient"
)

// serviceAddress is the address of the kubernetes Service in a lab.
const serviceAddress = "10.96.0.1:443"

// podHost is the worker, except that its connections come from the pod.
type podHost struct {
	host.Host
	pod *podclient.Pod
}

func (h podHost) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return h.pod.Dial(ctx, network, address)
}

// startPod creates a pod on the worker, and waits until it runs.
func (c *cluster) startPod(ctx context.Context, sc *drill.Setup) error {
	api := c.drills.Engine.AnyAPI(ctx, sc.Observation)
	if api == nil || sc.DNSImage == "" {
		return fmt.Errorf("the cluster is not ready for a pod: %s", strings.Join(sc.Flaws, "; "))
	}
	p := podclient.Manifest("w1", sc.DNSImage)
	cert, key, err := pki.AdminClient(*sc.Shared, "bench-faults", 24*time.Hour, time.Now())
	if err = cmp.Or(err, api.Apply(ctx, []runtime.Object{p})); err != nil {
		return err
	}
	for end := time.Now().Add(time.Minute); c.pod == nil && time.Now().Before(end) && wait.Sleep(ctx, 250*time.Millisecond); {
		if err = api.Read(ctx, "/api/v1/namespaces/kube-system/pods/"+p.Name, nil, p); err == nil {
			c.pod, err = podclient.Enter(p, serviceAddress, rest.TLSClientConfig{CAData: sc.Shared.CA.Cert, CertData: cert, KeyData: key})
		}
	}
	for _, name := range controlPlanes {
		if err = cmp.Or(err, ctx.Err()); err == nil {
			err = c.pod.AddServer(ctx, name, c.Address(name))
		}
	}
	return err
}

// errMoved means that a trial does not count.
var errMoved = errors.New("a connection of the pod had left the server before the fault")

// addPod adds what the pod's clients experienced during a fault. Leadership counts until the cluster has recovered.
func (r *result) addPod(clients podclient.Clients, from, to time.Time) error {
	if clients.Moved(from) {
		return errMoved
	}
	untilReset := func(name string, client *podclient.Client) row {
		if end := client.Ended(); end != nil && end.At.Before(to) {
			return row{Path: pods, Client: name, Gap: end.At.Sub(from).Seconds()}
		}
		return row{Path: pods, Client: name, Gap: to.Sub(from).Seconds()}
	}
	r.Rows = append(r.Rows, untilReset(watchReset, clients.Watch), untilReset(requestReset, clients.Request))
	r.addController(clients.Controller, from, to)
	return nil
}

func (r *result) addController(c *podclient.Client, from, to time.Time) {
	r.Rows = append(r.Rows, rowOf(pods, controller, c.Requests, from, to))
	if r.Controllers++; c.Ended() == nil {
		r.Leading++
	}
}
