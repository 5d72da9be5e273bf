// Package archivetest writes backups as the hosts of a cluster would, for tests.
package archivetest

import (
	"bytes"
	"errors"
	"io"
	"strconv"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/pki"
)

// Cluster has the keys of a cluster, and a private key to which its backups are encrypted.
type Cluster struct {
	Name      string
	Keys      pki.Shared
	Identity  []byte // the file with the private key
	Recipient string
	Store     store.Store
}

// issued is so long ago that all certificates but the CAs have expired.
var issued = time.Now().AddDate(-3, 0, 0)

// New creates a cluster whose backups go to a store.
func New(t testing.TB, name string, to store.Store) *Cluster {
	t.Helper()
	keys, err := pki.NewShared(pki.Options{Now: func() time.Time { return issued }})
	if err != nil {
		t.Fatal(err)
	}
	identity, recipient, err := archive.NewIdentity(issued)
	if err != nil {
		t.Fatal(err)
	}
	return &Cluster{name, keys, identity, recipient, to}
}

// Leaves returns the certificates of a host that has all roles.
func Leaves(t testing.TB) []pki.Cert {
	t.Helper()
	n := topology.Node{Name: "cp1", Address: "192.0.2.1", ControlPlane: true, Etcd: true, Worker: true}
	all, err := pki.Leaves(n, pki.Inputs{Layout: layout.Systemd().PKI, Endpoint: "192.0.2.1:6443", ServiceCIDR: "10.96.0.0/12"})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Issue returns a signer with an expired certificate.
func (c *Cluster) Issue(t testing.TB, leaf pki.Cert) archive.Signer {
	t.Helper()
	cert, key, err := pki.Issue(c.Keys, leaf, issued)
	if err != nil {
		t.Fatal(err)
	}
	cas := map[pki.CA]pki.Signer{pki.KubernetesCA: c.Keys.CA, pki.EtcdCA: c.Keys.EtcdCA, pki.FrontProxyCA: c.Keys.FrontProxyCA}
	return archive.Signer{Cert: cert, Key: key, CA: cas[leaf.Issuer].Cert}
}

// Writer returns the writer of a host for a kind of archive.
func (c *Cluster) Writer(t testing.TB, kind archive.Kind) archive.Writer {
	t.Helper()
	w := archive.Writer{Store: c.Store, Recipients: []string{c.Recipient}}
	for _, leaf := range Leaves(t) {
		if leaf.Name == pki.APIServer && kind == archive.Keys || leaf.Name == pki.EtcdPeer && kind != archive.Keys {
			w.Signer = c.Issue(t, leaf)
		}
	}
	return w
}

// WriteSegment stores a segment as a recorder uploads it.
func (c *Cluster) WriteSegment(t testing.TB, s history.Segment) archive.Manifest {
	t.Helper()
	r, err := s.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	content, errRead := io.ReadAll(r)
	id, errID := strconv.ParseUint(s.Cluster(), 16, 64)
	if err := errors.Join(errRead, errID); err != nil {
		t.Fatal(err)
	}
	return c.Write(t, archive.Manifest{Kind: archive.Segment, EtcdClusterID: id, Timeline: s.Timeline, FirstRevision: s.First,
		Revision: s.Last, FirstTime: s.From, Time: s.To}, content)
}

// Write stores an archive. It fills in the cluster, the host and etcd's CA.
func (c *Cluster) Write(t testing.TB, m archive.Manifest, content []byte) archive.Manifest {
	t.Helper()
	m.Cluster, m.Host = c.Name, "cp1"
	if m.Kind == archive.Keys {
		m.NameCAs(c.Keys)
	}
	m, err := c.Writer(t, m.Kind).Write(t.Context(), m, bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	return m
}
