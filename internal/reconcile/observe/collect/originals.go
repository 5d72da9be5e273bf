package collect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// identifyTime is the timeout of HostAt. It allows for three connection attempts, and for ARP or neighbor discovery to fail.
	identifyTime = 4 * time.Second
	// vacantTime is how long it counts that no clone was found. Usually nothing responds at a previous address, so each search takes
	// identifyTime.
	vacantTime = 30 * time.Second
)

// checkMoves runs the checks that must pass before a host begins to move.
func (o *Observer) checkMoves(ctx context.Context, ob *observe.Observation, shared *pki.Shared) map[model.HostID]observe.MoveCheck {
	var mu sync.Mutex
	var wg sync.WaitGroup
	all := map[model.HostID]observe.MoveCheck{}
	for id, m := range ob.Moves() {
		if m.Begun {
			continue
		}
		wg.Go(func() {
			var c observe.MoveCheck
			if m.Gone {
				c.Clone, c.Err = o.findClone(ctx, ob, shared, id, lists.Without(m.From.List(), ob.Facts[id].Addresses))
			} else if ob.Facts[id].Data {
				c.OldSource, c.Err = oldSource(ctx, o.Hosts[id], ob, m)
			}
			mu.Lock()
			defer mu.Unlock()
			all[id] = c
		})
	}
	wg.Wait()
	return all
}

// findClone returns the previous address of a host at which another machine runs under its name, or "". It searches from the host itself
// and from a control plane node.
func (o *Observer) findClone(ctx context.Context, ob *observe.Observation, shared *pki.Shared, id model.HostID,
	previous []string) (string, error) {
	if shared == nil {
		return "", errors.New("its previous address for a clone: no reachable control plane node has the CA certificates")
	}
	from := []model.HostID{id}
	if other, found := lists.Find(ob.LoggedIn(), func(at model.HostID) bool {
		return at != id && ob.Goal.Hosts[at].Node.ControlPlane && !ob.Overdue(at)
	}); found {
		from = append(from, other)
	}
	for _, address := range previous {
		key := string(id) + " " + address
		if at, searched := o.vacant.Load(key); searched && time.Since(at.(time.Time)) < vacantTime {
			continue
		}
		found, errs := make([]model.HostID, len(from)), make([]error, len(from))
		host.Each(from, func(i int, at model.HostID) { found[i], errs[i] = HostAt(ctx, o.Hosts[at], ob, *shared, address, id) })
		if slices.Contains(found, id) {
			return address, nil
		}
		if err := cmp.Or(errs...); err != nil {
			return "", fmt.Errorf("its previous address %s for a clone: %w", address, err)
		}
		o.vacant.Store(key, time.Now())
	}
	return "", nil
}

//go:embed routes.sh
var routesScript string

// oldSource returns the address of an etcd member that a host would still reach from its previous address after the move, or "". That
// includes its own member, if the new address is a secondary one.
func oldSource(ctx context.Context, h host.Runner, ob *observe.Observation, m model.Move) (string, error) {
	var peers []string
	for _, id := range ob.Goal.IDs() {
		if n := ob.Goal.Hosts[id].Node; n.Etcd {
			peers = append(peers, n.Address)
		}
	}
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	routes, err := host.Output(ctx, h, host.Script{What: "ip route get", Text: routesScript, Args: peers})
	if err != nil {
		return "", fmt.Errorf("its routes to the etcd members (%s): %s", strings.Join(peers, ", "), host.Reason(err, h.Name()))
	}
	for route := range strings.Lines(routes) {
		if slices.ContainsFunc(m.From.List(), func(old string) bool { return strings.Contains(route, " src "+old+" ") }) {
			return strings.Fields(strings.TrimPrefix(route, "local "))[0], nil
		}
	}
	return "", nil
}

// HostAt returns which of the hosts runs at an address, judging by the certificate of its etcd member or kubelet. It returns "" if none of
// them responds there, and an error if that could not be determined.
func HostAt(ctx context.Context, through host.Host, ob *observe.Observation, keys pki.Shared, address string,
	ids ...model.HostID) (model.HostID, error) {
	ports, cas := []string{ob.Goal.Layout.Kubelet.Port, ob.Goal.Layout.Etcd.PeerPort}, slices.Concat(keys.CA.Cert, keys.EtcdCA.Cert)
	certs, errs := make([]*x509.Certificate, len(ports)), make([]error, len(ports))
	var wg sync.WaitGroup
	var errSlow error
	wg.Go(func() { errSlow = responsive(ctx, through) })
	host.Each(ports, func(i int, port string) { certs[i], errs[i] = presented(ctx, through, net.JoinHostPort(address, port)) })
	wg.Wait()
	id, found := lists.Find(ids, func(id model.HostID) bool {
		return slices.ContainsFunc(certs, func(cert *x509.Certificate) bool {
			if cert == nil || !slices.Contains(cert.DNSNames, string(id)) {
				return false
			}
			is, err := pki.Inspect(pki.PEM(cert), cas)
			return err == nil && is.IssuedByUs || strings.HasPrefix(cert.Subject.CommonName, string(id)+"@") // or a kubelet's self-signed one
		})
	})
	if found {
		return id, nil
	}
	return "", cmp.Or(errSlow, cmp.Or(errs...))
}

// responsive checks that a host is fast enough for a timeout to say something about the address that it connects to.
func responsive(ctx context.Context, h host.Runner) error {
	ctx, cancel := limits.With(ctx, identifyTime*3/4)
	defer cancel()
	_, err := h.Run(ctx, host.Cmd{Args: []string{"true"}})
	return err
}

// presented returns the certificate of a TLS server. It returns nil if the host gets no connection, or the server has no certificate.
// It aborts the handshake, so nothing is sent to the server.
func presented(ctx context.Context, through host.Dialer, address string) (cert *x509.Certificate, err error) {
	ctx, cancel := limits.With(ctx, identifyTime)
	defer cancel()
	conn, err := through.Dial(ctx, "tcp", address)
	if _, tried := errors.AsType[*net.OpError](err); tried && !errors.Is(err, host.ErrUnreachable) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer conn.Close()
	_ = tls.Client(conn, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		cert = s.PeerCertificates[0]
		return errors.ErrUnsupported
	}}).HandshakeContext(ctx)
	if cert == nil && ctx.Err() != nil {
		return nil, fmt.Errorf("%s accepts connections from %s, but does not identify itself", address, through.Name())
	}
	return cert, nil
}
