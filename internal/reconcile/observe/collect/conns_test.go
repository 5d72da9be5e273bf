package collect

import (
	"crypto/tls"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestClientCertificatesAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const address = "192.0.2.1:6443"
		var c conns
		h := hosttest.New("cp1")
		keys := testenv.Must(pki.NewShared(pki.Options{}))
		first := testenv.Must(c.api(h, address, &keys))

		time.Sleep(time.Hour)
		if testenv.Must(c.api(h, address, &keys)) != first {
			t.Error("the client was replaced after an hour")
		}

		time.Sleep(24 * time.Hour)
		if testenv.Must(c.api(h, address, &keys)) == first {
			t.Error("the client has outlived its certificate")
		}
		cert := testenv.Must(tls.X509KeyPair(c.cred.Cert, c.cred.Key)).Leaf
		if time.Now().After(cert.NotAfter) {
			t.Errorf("the certificate expired at %s", cert.NotAfter)
		}
	})
}
