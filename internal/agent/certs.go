package agent

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/limits"
)

// takeUpTime is how long a server may keep presenting its previous certificate.
const takeUpTime = 10 * time.Second

// due reports whether a certificate needs renewal: less than a third of its lifetime is left, or it was issued by a clock that ran far
// ahead.
func due(c *x509.Certificate, now time.Time) bool {
	return c.NotAfter.Sub(now) < c.NotAfter.Sub(c.NotBefore)/3 || c.NotBefore.Sub(now) > time.Hour
}

// read returns the certificate and the contents of the file that holds it.
func (c Cert) read() (*x509.Certificate, []byte, error) {
	file, err := os.ReadFile(c.Path)
	text := file
	if embedded := pki.EmbeddedClient(file); embedded != nil {
		text = embedded
	}
	if err != nil {
		return nil, nil, err
	}
	cert, err := pki.First(text)
	return cert, file, err
}

func (r *round) certificates(ctx context.Context) {
	for _, c := range r.Certs {
		cert, file, err := c.read()
		if c.Optional && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil && !r.ApplyRenews && (due(cert, r.now) || len(c.behind(file)) > 0 || exists(r.unread(c))) {
			err = r.changing("renew certificates", func() error { return r.renew(ctx, c) })
		}
		r.try("renew the certificate "+c.Name, err)
	}
	r.measureCAs()
	until := time.Now().Add(takeUpTime)
	for _, c := range append(r.unrenewed(), r.Certs...) {
		cert, _, err := c.read()
		if err != nil {
			continue
		}
		if shown := r.showsOther(ctx, c.ShownAt, cert, until); shown != nil {
			r.report.Problems = append(r.report.Problems,
				fmt.Sprintf("the server at %s presents a certificate that differs from %s and expires on %s; "+
					"restart it", c.ShownAt, c.Path, shown.NotAfter.Format(time.DateOnly)))
			cert = shown
		}
		r.metrics.set(certEnd, cert.NotAfter.Unix(), "certificate", c.Name)
		r.metrics.set(certLife, int64(cert.NotAfter.Sub(cert.NotBefore).Seconds()), "certificate", c.Name)
	}
}

// unread returns the path of the marker file which records that a certificate's reader still needs a restart. A reboot removes it.
func (r *round) unread(c Cert) string { return filepath.Join(r.at.Own.Run, "keep-unread-"+c.Name) }

// renew reissues a certificate if it is due, updates its copies, and restarts its reader if necessary.
func (r *round) renew(ctx context.Context, c Cert) error {
	old, file, err := c.read()
	if err == nil && due(old, r.now) {
		file, err = r.extend(ctx, c, old, file)
	}
	if err != nil {
		return err
	}
	for _, path := range c.behind(file) {
		if err := rewrite(path, file); err != nil {
			return err
		}
	}
	if !exists(r.unread(c)) {
		return nil
	}
	if out, err := exec.CommandContext(ctx, "sh", "-ec", c.Restart).CombinedOutput(); err != nil {
		return fmt.Errorf("restart %s: %w: %s", c.Reader, err, bytes.TrimSpace(out))
	}
	r.did("restarted %s to load the certificate %s", c.Reader, c.Name)
	return os.Remove(r.unread(c))
}

// extend reissues a certificate and returns the resulting contents of its file, which are unchanged while a request is pending.
func (r *round) extend(ctx context.Context, c Cert, old *x509.Certificate, file []byte) (next []byte, err error) {
	switch {
	case r.ControlPlane:
		next, err = r.shared.Extend(old, r.Days, r.now)
	case r.Member != "" && strings.HasPrefix(c.Path, r.at.PKI.EtcdDir()+"/"):
		next, err = r.requestInEtcd(ctx, c, old)
	default:
		next, err = r.request(ctx, c, old)
	}
	if err != nil || next == nil {
		return file, err
	}
	end, err := pki.Expiry(next)
	if err != nil {
		return nil, err
	}
	if c.Path == c.KeyPath {
		if next, err = withClient(file, next); err != nil {
			return nil, fmt.Errorf("%s: %w", c.Path, err)
		}
	}
	if is, _, err := c.read(); err != nil || !is.Equal(old) { // apply does not lock workers
		return nil, errBusy
	}
	if c.Restart != "" {
		if err := os.WriteFile(r.unread(c), nil, 0o600); err != nil {
			return nil, err
		}
	}
	if err := rewrite(c.Path, next); err != nil {
		return nil, err
	}
	r.did("renewed the certificate %s until %s", c.Name, end.Format(time.DateOnly))
	return next, nil
}

// withClient replaces the client certificate in a kubeconfig.
func withClient(kubeconfig, cert []byte) ([]byte, error) {
	old := pki.EmbeddedClient(kubeconfig)
	if old == nil {
		return nil, errors.New("it has no client-certificate-data")
	}
	return edit.ReplaceData(kubeconfig, edit.ClientCertData, func(data []byte) []byte { return bytes.ReplaceAll(data, old, cert) })
}

// behind returns the copies that hold a different certificate for the same key. Copies with another key are left for apply to fix.
func (c Cert) behind(file []byte) (paths []string) {
	want, err := pki.First(file)
	if err != nil {
		return nil
	}
	for _, path := range c.Copies {
		is, _, err := Cert{Path: path}.read()
		if err == nil && !is.Equal(want) && bytes.Equal(is.RawSubjectPublicKeyInfo, want.RawSubjectPublicKeyInfo) {
			paths = append(paths, path)
		}
	}
	return paths
}

// showsOther returns the certificate that a server presents instead of want, if it still does so at the deadline until. It returns nil if
// the server presents want or does not respond.
func (r *round) showsOther(ctx context.Context, at string, want *x509.Certificate, until time.Time) *x509.Certificate {
	var own []tls.Certificate // without a client certificate, etcd would log a rejection every minute
	if pair, err := tls.LoadX509KeyPair(r.at.PKI.EtcdClient.Cert, r.at.PKI.EtcdClient.Key); err == nil {
		own = append(own, pair)
	}
	for at != "" {
		var shown *x509.Certificate
		// The certificate is only compared, not trusted. The callback sees it even if the server rejects this client.
		dialer := tls.Dialer{Config: &tls.Config{Certificates: own, InsecureSkipVerify: true}}
		dialer.Config.VerifyConnection = func(is tls.ConnectionState) error {
			shown = is.PeerCertificates[0]
			return nil
		}
		ask, cancel := limits.With(ctx, limits.Query)
		if conn, err := dialer.DialContext(ask, "tcp", at); err == nil {
			conn.Close()
		}
		cancel()
		if shown == nil || shown.Equal(want) {
			break
		}
		if time.Now().After(until) {
			return shown
		}
		time.Sleep(time.Second)
	}
	return nil
}

// rewrite atomically replaces a file, keeping its owner and mode.
func rewrite(path string, text []byte) error {
	was, err := os.Stat(path)
	if err != nil {
		return err
	}
	tmp := filepath.Join(filepath.Dir(path), ".keep-"+filepath.Base(path))
	if err := os.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(tmp, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(tmp)
	owner := was.Sys().(*syscall.Stat_t)
	_, err = f.Write(text)
	if err := errors.Join(err, f.Chown(int(owner.Uid), int(owner.Gid)), f.Chmod(was.Mode()), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(tmp, path)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
