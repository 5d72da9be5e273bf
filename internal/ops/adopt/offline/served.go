package offline

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/limits"
)

// A member without a leader accepts connections but does not respond, so the first timeout is short. A member that does respond may have
// many nodes to send.

// served queries the members in the API server's --etcd-servers. Members keep working after their certificates have expired, for as long
// as their peer connections stay open.
func (s Source) served(ctx context.Context, prefixes []string) (content, error) {
	config, noTLS := s.credentials(ctx)
	err := errors.New("the API server lists no etcd server")

	for server := range strings.SplitSeq(s.Flag("kube-apiserver", "etcd-servers"), ",") {
		var c content
		switch u, bad := url.Parse(server); {
		case bad != nil || u.Host == "":
		case u.Scheme == "http":
			c, err = s.ask(ctx, nil, u.Host, prefixes)
		case noTLS != nil:
			err = noTLS
		default:
			c, err = s.ask(ctx, pki.EvenIfExpired(config, u.Hostname()), u.Host, prefixes)
		}
		if err == nil {
			return c, nil
		}
	}
	return content{}, err
}

func (s Source) ask(ctx context.Context, config *tls.Config, at string, prefixes []string) (content, error) {
	ctx, cancel := limits.With(ctx, limits.Search)
	defer cancel()
	client, err := etcd.Connect(ctx, s.Host, config, at)
	if err != nil {
		return content{}, err
	}
	defer client.Close()
	soon, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	c := content{from: "etcd at " + at, values: map[string][]byte{}}
	if c.members, err = client.MembersLocal(soon); err != nil {
		return content{}, err
	}
	for _, prefix := range prefixes {
		answer, err := client.Etcd.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithSerializable())
		if err != nil {
			return content{}, fmt.Errorf("read %s from %s: %w", prefix, c.from, err)
		}
		for _, kv := range answer.Kvs {
			c.values[string(kv.Key)] = kv.Value
		}
	}
	return c, nil
}

// EtcdTLS returns the configuration with which the API server connects to etcd, and the CA file that it trusts.
func (s Source) EtcdTLS(ctx context.Context) (config *tls.Config, ca []byte, err error) {
	var files [3][]byte
	for i, flag := range []string{"etcd-cafile", "etcd-certfile", "etcd-keyfile"} {
		at := s.Flag("kube-apiserver", flag)
		if at == "" {
			return nil, nil, fmt.Errorf("the API server on %s has no --%s, and quorate connects to etcd only with certificates", s.Host.Name(), flag)
		}
		if files[i], err = s.Host.ReadFile(ctx, at); err != nil {
			return nil, nil, err
		}
	}
	if config, err = pki.ClientTLS(files[0], files[1], files[2]); err != nil {
		return nil, nil, fmt.Errorf("load the etcd client certificate of the API server on %s: %w", s.Host.Name(), err)
	}
	return config, files[0], nil
}

// credentials is EtcdTLS, but replaces an expired certificate with an equivalent one, which is held in memory only.
func (s Source) credentials(ctx context.Context) (*tls.Config, error) {
	config, ca, err := s.EtcdTLS(ctx)
	if err != nil || time.Now().Before(config.Certificates[0].Leaf.NotAfter) {
		return config, err
	}
	var cert, key []byte
	caKey, err := s.caKey(ctx)
	if err == nil {
		cert, key, err = pki.Shared{EtcdCA: pki.Signer{Cert: ca, Key: caKey}}.Like(pki.PEM(config.Certificates[0].Leaf), pki.Same, time.Now())
	}
	if err != nil {
		return nil, fmt.Errorf("the API server's etcd client certificate has expired, and a new one could not be issued: %w", err)
	}
	return pki.ClientTLS(ca, cert, key)
}

// caKey returns the etcd CA key, trying kubeadm's and cfssl's file names before s.CAKey.
func (s Source) caKey(ctx context.Context) ([]byte, error) {
	cert := s.Flag("kube-apiserver", "etcd-cafile")
	for _, end := range []string{".key", "-key.pem"} {
		if key, err := s.Host.ReadFile(ctx, strings.TrimSuffix(cert, path.Ext(cert))+end); !errors.Is(err, fs.ErrNotExist) {
			return key, err
		}
	}
	if s.CAKey == nil {
		return nil, fmt.Errorf("there is no key next to %s", cert)
	}
	return s.CAKey, nil
}
