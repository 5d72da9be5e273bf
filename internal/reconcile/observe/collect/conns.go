package collect

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// renewAfter is the age at which clients get new certificates. A client that was handed out just before still works for half a day.
const renewAfter = 12 * time.Hour

// conns caches one etcd and one API client per host, so that repeated observations need no new handshake. They use one in-memory
// certificate of each kind, valid for a day. Clients dial on first use, so the mutex is held only briefly.
type conns struct {
	mu   sync.Mutex
	of   string // the digest of the keys that the clients were created with
	etcs map[string]*etcd.Client
	apis map[string]*kubeapi.Client
	tls  *tls.Config         // for etcd, created on first use
	cred kubeapi.Credentials // for API servers, created on first use

	renewAt time.Time
}

func (c *conns) begin(shared *pki.Shared) {
	now := time.Now().Round(0) // certificates expire by the wall clock, which also advances while this machine sleeps
	if id := shared.Digest(); c.of != id || now.After(c.renewAt) {
		c.renewAt = now.Add(renewAfter)
		c.of, c.etcs, c.apis, c.tls, c.cred = id, map[string]*etcd.Client{}, map[string]*kubeapi.Client{}, nil, kubeapi.Credentials{}
	}
}

func (o *Observer) etcdAt(ctx context.Context, h host.Host, at string, shared *pki.Shared) (*etcd.Client, error) {
	c := &o.dials
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begin(shared)
	if e, ok := c.etcs[h.Name()+" "+at]; ok {
		return e, nil
	}
	if c.tls == nil {
		config, err := pki.EtcdTLS(*shared, time.Now())
		if err != nil {
			return nil, err
		}
		c.tls = config
	}
	config := c.tls
	if name, _, err := net.SplitHostPort(at); err == nil && len(shared.EtcdCA.Key) > 0 { // otherwise quorate cannot renew it
		config = pki.EvenIfExpired(config, name)
	}
	if o.File.Spec.EtcdListener(spec.EtcdClients).Plain {
		config = nil
	}
	e, err := etcd.Connect(ctx, h, config, at)
	if err == nil {
		c.etcs[h.Name()+" "+at] = e
	}
	return e, err
}

func (c *conns) api(h host.Host, at string, shared *pki.Shared) (*kubeapi.Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begin(shared)
	if k, ok := c.apis[h.Name()+" "+at]; ok {
		return k, nil
	}
	if c.cred.Cert == nil {
		cert, key, err := pki.AdminClient(*shared, "quorate", 24*time.Hour, time.Now())
		if err != nil {
			return nil, err
		}
		c.cred = kubeapi.Credentials{CA: shared.CA.Cert, Cert: cert, Key: key, EvenIfExpired: true}
	}
	// Adopted certificates may not cover loopback, but all cover this name.
	k, err := kubeapi.Connect(h, at, "kubernetes", c.cred)
	if err == nil {
		c.apis[h.Name()+" "+at] = k
	}
	return k, err
}

// Etcd returns a client for the etcd member on a host.
func (o *Observer) Etcd(ctx context.Context, h host.Host, shared *pki.Shared) (*etcd.Client, error) {
	at := o.seen(h).EtcdAddress(goal.LayoutOf(o.File))
	o.mu.Lock()
	from, err := observe.Through(o.File, o.facts, model.HostID(h.Name()))
	if by := o.Hosts[from]; by != nil {
		h = by
	}
	o.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return o.etcdAt(ctx, h, at, shared)
}

// API returns a client for the API server on a host.
func (o *Observer) API(_ context.Context, h host.Host, shared *pki.Shared) (*kubeapi.Client, error) {
	return o.dials.api(h, o.seen(h).APIAddress(goal.LayoutOf(o.File)), shared)
}

// APIAt returns a client for an address as a host reaches it.
func (o *Observer) APIAt(h host.Host, address string, shared *pki.Shared) (*kubeapi.Client, error) {
	return o.dials.api(h, address, shared)
}

// seen returns the latest facts about a host.
func (o *Observer) seen(h host.Host) inspect.Facts {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.facts[model.HostID(h.Name())]
}
