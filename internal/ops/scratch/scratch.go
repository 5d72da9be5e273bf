package scratch

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/tempdir"
)

// Binaries are the binaries that Serve needs, in this order.
var Binaries = []string{"etcdutl", "etcd", "kube-apiserver"}

// Server is a temporary etcd and API server.
type Server struct {
	Dir string // private; the caller may add files

	temp  *tempdir.Dir
	ended chan error
	env   []string
}

// New creates the server's directory.
func New() (*Server, error) {
	temp, err := tempdir.New()
	if err != nil {
		return nil, err
	}
	return &Server{Dir: temp.Path, temp: temp, ended: make(chan error, 2)}, nil
}

// Close stops the processes and removes the directory. That also happens if quorate is killed.
func (s *Server) Close() { s.temp.Close() }

// run starts a process in the group. Its error includes the last output.
func (s *Server) run(ctx context.Context, program artifact.File, in []byte, args ...string) error {
	stdin, err := input(in)
	if err != nil {
		return err
	}
	defer stdin.Close()
	cmd := s.temp.Command(ctx, program.Path, args...)
	cmd.Env, cmd.Stdin = s.env, stdin
	out, err := cmd.CombinedOutput()
	out, _, _ = bytes.Cut(out, []byte("\nUsage:\n")) // old API servers print that after the error
	if out = bytes.TrimSpace(out); err != nil {
		return fmt.Errorf("%s exited (%w): %s", program.Name, err, out[bytes.LastIndexByte(out, '\n')+1:])
	}
	return nil
}

// noEgress routes the API server's outbound requests, such as webhooks, to a nonexistent socket, so that they cannot reach the
// live cluster.
const noEgress = `apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections:
- {name: cluster, connection: {proxyProtocol: HTTPConnect, transport: {uds: {udsName: nowhere}}}}
- {name: controlplane, connection: {proxyProtocol: HTTPConnect, transport: {uds: {udsName: nowhere}}}}`

// Serve restores a snapshot with etcdutl, etcd and kube-apiserver. etcd listens only on a socket in the directory, the API server
// accepts one certificate, and the cluster's key is never written to disk. Without a snapshot, the server starts empty.
func (s *Server) Serve(ctx context.Context, binaries []artifact.File, snapshot string, encryption []byte,
	o Options) (*kubeapi.Client, error) {
	const client, peer = "unix://client:0", "unix://peer:0"
	s.env = append(o.environment(), "ETCD_LOG_LEVEL=error") // an etcd without that flag ignores the variable
	flags, err := o.flags(snapshot)
	if err == nil && snapshot != "" {
		if snapshot, err = filepath.Abs(snapshot); err == nil {
			err = s.run(ctx, binaries[0], nil, "snapshot", "restore", snapshot, "--data-dir=data")
		}
	}
	if err != nil {
		return nil, err
	}
	port, release, err := reservePort()
	if err != nil {
		return nil, err
	}
	defer release()
	api, err := s.prepare(port)
	if err != nil {
		return nil, err
	}
	go func() {
		s.ended <- s.run(ctx, binaries[1], nil, "--data-dir=data", "--listen-client-urls="+client, "--advertise-client-urls="+client,
			"--listen-peer-urls="+peer, "--quota-backend-bytes=-1")
	}()
	flags = append(flags, "--etcd-servers="+client, "--bind-address="+layout.Loopback, "--secure-port="+strconv.Itoa(port),
		"--endpoint-reconciler-type=none",
		"--tls-cert-file=own.pem", "--tls-private-key-file=own.pem", "--client-ca-file=own.pem", "--anonymous-auth=false",
		"--service-account-issuer=rehearsal", "--service-account-key-file=tokens.pem", "--service-account-signing-key-file=tokens.pem",
		"--watch-cache=false",
		"--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook,ServiceAccount")
	if len(encryption) > 0 {
		flags = append(flags, "--encryption-provider-config=/dev/stdin")
	}
	go func() { s.ended <- s.run(ctx, binaries[2], encryption, flags...) }()
	limit := 3 * time.Minute
	if db, err := os.Stat(filepath.Join(s.Dir, "data/member/snap/db")); err == nil {
		limit += etcd.TimeFor(db.Size())
	}
	for late := time.After(limit); ; {
		if _, err = api.Raw(ctx, o.livePath(), nil); err == nil {
			return api, nil
		}
		select {
		case ended := <-s.ended:
			return nil, cmp.Or(ended, err)
		case <-late:
			return nil, err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// Etcd returns a client of the etcd that Serve has started. It must be closed.
func (s *Server) Etcd() (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + filepath.Join(s.Dir, "client:0")}, Logger: zap.NewNop()})
}

// prepare writes the API server's files, with one certificate for itself and its client.
func (s *Server) prepare(port int) (*kubeapi.Client, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	own := &x509.Certificate{Subject: pkix.Name{CommonName: "rehearsal", Organization: []string{"system:masters"}},
		DNSNames: []string{"rehearsal"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour)}
	cert, errCert := x509.CreateCertificate(rand.Reader, own, own, key.Public(), key)
	private, errKey := x509.MarshalECPrivateKey(key)
	if err := cmp.Or(errCert, errKey); err != nil {
		return nil, err
	}
	cert = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	private = pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private})
	for name, text := range map[string][]byte{"own.pem": slices.Concat(cert, private), "tokens.pem": private,
		"egress.yaml": []byte(noEgress)} {
		if err := os.WriteFile(filepath.Join(s.Dir, name), text, 0o600); err != nil {
			return nil, err
		}
	}
	return kubeapi.Connect(host.Local("this machine"), net.JoinHostPort(layout.Loopback, strconv.Itoa(port)), "rehearsal",
		kubeapi.Credentials{CA: cert, Cert: cert, Key: private})
}
