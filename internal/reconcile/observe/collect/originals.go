package collect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// identifyTime is the timeout of HostAt. Usually nothing responds at a previous address, so a move waits that long.
const identifyTime = 2 * time.Second

// originals finds the hosts that have moved, while another machine still runs under their name at the previous address. It queries each
// address only once, from the host itself and from a control plane node.
func (o *Observer) originals(ctx context.Context, ob *observe.Observation, shared *pki.Shared) map[model.HostID]string {
	type query struct {
		id, through model.HostID
		address     string
	}
	var queries []query
	o.mu.Lock()
	if o.original == nil {
		o.original = map[model.HostID]string{}
	}
	for id, m := range ob.Moves() {
		if _, asked := o.original[id]; asked || m.Begun || shared == nil {
			continue
		}
		o.original[id] = ""
		other, found := lists.Find(ob.LoggedIn(), func(at model.HostID) bool { return at != id && ob.Goal.Hosts[at].Node.ControlPlane })
		for _, old := range lists.Without(m.From.List(), ob.Facts[id].Addresses) {
			if queries = append(queries, query{id, id, old}); found {
				queries = append(queries, query{id, other, old})
			}
		}
	}
	o.mu.Unlock()
	host.Each(queries, func(_ int, q query) {
		if HostAt(ctx, o.Hosts[q.through], ob, *shared, q.address, q.id) != "" {
			o.mu.Lock()
			defer o.mu.Unlock()
			o.original[q.id] = q.address
		}
	})
	o.mu.Lock()
	defer o.mu.Unlock()
	return maps.Clone(o.original)
}

// oldSources finds the etcd hosts whose connections to etcd would still come from their previous address after a move. That includes
// those to their own member, if the new address is a secondary one.
func (o *Observer) oldSources(ctx context.Context, ob *observe.Observation) map[model.HostID]string {
	found := map[model.HostID]string{}
	for id, m := range ob.Moves() {
		if m.Gone || m.Begun || !ob.Facts[id].Data {
			continue
		}
		var peers []string
		for _, other := range ob.Goal.IDs() {
			if n := ob.Goal.Hosts[other].Node; n.Etcd {
				peers = append(peers, n.Address)
			}
		}
		routes, _ := host.Output(ctx, o.Hosts[id], host.Script{What: "ip route get", Text: `for a; do ip -o route get "$a"; done`, Args: peers})
		for route := range strings.Lines(routes) {
			if slices.ContainsFunc(m.From.List(), func(old string) bool { return strings.Contains(route, " src "+old+" ") }) {
				found[id] = strings.Fields(strings.TrimPrefix(route, "local "))[0]
			}
		}
	}
	return found
}

// HostAt returns which of the hosts runs at an address, judging by the certificate of its etcd member or kubelet; "" if none does.
func HostAt(ctx context.Context, through host.Dialer, ob *observe.Observation, keys pki.Shared, address string,
	ids ...model.HostID) model.HostID {
	ports, cas := []string{ob.Goal.Layout.Kubelet.Port, ob.Goal.Layout.Etcd.PeerPort}, slices.Concat(keys.CA.Cert, keys.EtcdCA.Cert)
	certs := make([]*x509.Certificate, len(ports))
	host.Each(ports, func(i int, port string) { certs[i] = presented(ctx, through, net.JoinHostPort(address, port)) })
	id, _ := lists.Find(ids, func(id model.HostID) bool {
		return slices.ContainsFunc(certs, func(cert *x509.Certificate) bool {
			if cert == nil || !slices.Contains(cert.DNSNames, string(id)) {
				return false
			}
			is, err := pki.Inspect(pki.PEM(cert), cas)
			return err == nil && is.IssuedByUs || strings.HasPrefix(cert.Subject.CommonName, string(id)+"@") // or a kubelet's self-signed one
		})
	})
	return id
}

// presented returns the certificate of a TLS server, or nil. It aborts the handshake, so nothing is sent to the server.
func presented(ctx context.Context, through host.Dialer, address string) (cert *x509.Certificate) {
	ctx, cancel := context.WithTimeout(ctx, identifyTime)
	defer cancel()
	conn, err := through.Dial(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	defer conn.Close()
	_ = tls.Client(conn, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		cert = s.PeerCertificates[0]
		return errors.ErrUnsupported
	}}).HandshakeContext(ctx)
	return cert
}
