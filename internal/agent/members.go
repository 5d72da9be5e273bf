package agent

import (
	"bytes"
	"context"
	"crypto/x509"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/limits"
)

// renewKeys is the etcd key prefix for certificate requests. A dedicated etcd host has no CA key and no access to the API, so it writes a
// certificate that is due into etcd, and a control plane node replaces it with the new one. Anyone who can write there already controls
// the whole cluster.
const renewKeys = "/quorate/keep/renew/"

// requestInEtcd requests a renewal through etcd. It returns nil until a later run finds the new certificate.
func (r *round) requestInEtcd(ctx context.Context, c Cert, old *x509.Certificate) ([]byte, error) {
	ctx, cancel := limits.With(ctx, 2*limits.Query)
	defer cancel()
	to, _, err := r.connect(ctx, r.Member)
	if err != nil {
		return nil, err
	}
	defer to.Close()
	key := renewKeys + r.Member + "/" + c.Name
	got, err := to.Etcd.Get(ctx, key)
	switch {
	case err != nil:
	case len(got.Kvs) == 0:
		_, err = to.Etcd.Put(ctx, key, string(pki.PEM(old)))
	case !bytes.Equal(got.Kvs[0].Value, pki.PEM(old)):
		if _, err = to.Etcd.Delete(ctx, key); err == nil {
			return got.Kvs[0].Value, r.replaces(got.Kvs[0].Value, old, r.at.PKI.EtcdCA.Cert)
		}
	}
	return nil, err
}

// serveMember handles the pending certificate requests of one etcd member.
func (r *round) serveMember(ctx context.Context, at string) error {
	ctx, cancel := limits.With(ctx, 2*limits.Query)
	defer cancel()
	to, _, err := r.connect(ctx, at)
	if err != nil {
		return err
	}
	defer to.Close()
	got, err := to.Etcd.Get(ctx, renewKeys+at+"/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	for _, kv := range got.Kvs {
		old, err := pki.First(kv.Value)
		if err != nil || !due(old, r.now.Add(time.Minute)) {
			continue
		}
		next, err := pki.Shared{EtcdCA: r.shared.EtcdCA}.Extend(old, r.Days, r.now)
		if err == nil {
			_, err = to.Etcd.Put(ctx, string(kv.Key), string(next), clientv3.WithIgnoreLease()) // fails if the key is gone
		}
		if r.try("renew a certificate of etcd at "+at, err) {
			r.did("renewed the certificate of %s for etcd at %s", old.Subject.CommonName, at)
		}
	}
	return nil
}
