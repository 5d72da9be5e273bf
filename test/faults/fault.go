package main

import "context"

// fault breaks a host. Powering the host on if it is off, and healing it, undoes any fault.
type fault struct {
	name, title string
	inject      injector
}

type injector func(ctx context.Context, c *cluster, host string) error

func drop(ports string) injector {
	return func(ctx context.Context, c *cluster, host string) error { return c.CutPorts(ctx, host, ports) }
}

// send signals a process by its name, because it may run in a static pod.
func send(signal, process string) injector {
	return func(ctx context.Context, c *cluster, host string) error {
		return c.Shell(ctx, host, "pkill -"+signal+" -x '"+process+"'")
	}
}

// balancers matches every kind of load balancer. In the systemd flavour, an API server reaches etcd through the one on its host.
const balancers = "quorate-lb|nginx|haproxy"

var faults = []fault{
	{"cut", "all packets dropped", func(ctx context.Context, c *cluster, host string) error { return c.Cut(ctx, host) }},
	{"power", "powered off", func(ctx context.Context, c *cluster, host string) error { return c.PowerOff(ctx, host, true) }},
	{"hang-apiserver", "API server hung", send("STOP", "kube-apiserver")},
	{"hang-etcd", "etcd hung", send("STOP", "etcd")},
	{"etcd-ports", "etcd ports blocked", drop("2379-2380")},
	{"api-port", "port 6443 blocked", drop("6443")},
	{"kill-balancer", "load balancer killed", send("KILL", balancers)},
	{"hang-balancer", "load balancer hung", send("STOP", balancers)},
}

func (c *cluster) undo(ctx context.Context, host string) error {
	if !c.Running(host) {
		return c.PowerOn(ctx, host)
	}
	return c.Heal(ctx, host)
}
