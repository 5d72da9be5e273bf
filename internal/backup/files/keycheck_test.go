package files

import (
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestCAInATokenSecret(t *testing.T) {
	own, other := testenv.Must(pki.NewShared(pki.Options{})), testenv.Must(pki.NewShared(pki.Options{}))
	secret := &mvccpb.KeyValue{Key: []byte("/registry/secrets/kube-system/default-token-x7k2p"), Value: own.CA.Cert}
	testenv.Check(t, (&KeyCheck{CAs: own.CA.Cert}).Visit(secret))
	if (&KeyCheck{CAs: other.CA.Cert}).Visit(secret) == nil {
		t.Error("another cluster's keys were accepted")
	}
}
