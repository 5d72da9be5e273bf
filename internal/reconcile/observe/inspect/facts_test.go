package inspect

import (
	"crypto/x509"
	"math/big"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/pki/pkitest"
)

// kubeadm writes all flags of a kubelet in one pair of quotes.
func TestNamedInQuotes(t *testing.T) {
	for text, want := range map[string]string{
		`KUBELET_KUBEADM_ARGS="--hostname-override=w7"`:             "w7",
		`KUBELET_KUBEADM_ARGS="--hostname-override=w7 --v=2"`:       "w7",
		`ExecStart=/usr/bin/kubelet --hostname-override="w7" --v=2`: "w7",
		"#A=--hostname-override=old\nA='--hostname_override W7'":    "w7",
		`--hostname-override=old --hostname-override w7`:            "w7",
		`--hostname-override=%H`:                                    "",
		`  --name=cp1 \`:                                            "cp1",
	} {
		if got := memberName(text); got != want {
			t.Errorf("%s: %q", text, got)
		}
	}
}

// The kubelet's certificate counts while it is valid, and its expiry is reported afterwards.
func TestKubeletCertificate(t *testing.T) {
	end := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	text := pkitest.SelfSigned(t, &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: end}, pkitest.NewKey(t))
	for name, at := range map[string]struct {
		text []byte
		now  time.Time
		is   bool
		end  time.Time
	}{
		"valid": {text, end.Add(-time.Hour), true, end}, "over": {text, end.Add(time.Hour), false, end},
		"none": {nil, end, false, time.Time{}}, "broken": {text[:60], end, false, time.Time{}},
	} {
		var f Facts
		f.ReadKubelet(at.text, at.now)
		if c := f.KubeletCert; f.Kubelet != at.is || (c == nil) != at.end.IsZero() || c != nil && !c.NotAfter.Equal(at.end) {
			t.Errorf("%s: %t, %v", name, f.Kubelet, c)
		}
	}
}

func TestPeers(t *testing.T) {
	got := peers(`ESTAB 0 0 192.0.2.21:41220 192.0.2.1:6443 users:(("kubelet",pid=7,fd=9))
ESTAB 0 0 [::ffff:127.0.0.1]:41222 [::ffff:127.0.0.1]:6443 users:(("kubelet",pid=7,fd=10))
ESTAB 0 0 192.0.2.21:41224 192.0.2.1:6443 users:(("kubelet",pid=7,fd=11))
ESTAB 0 0 192.0.2.21:41226 192.0.2.66:6443 users:(("kubelet",pid=99,fd=3))
ESTAB 0 0 192.0.2.21:41228 192.0.2.66:6443 users:(("",pid=7,fd=3)",pid=99,fd=3))
LISTEN 0 4096 127.0.0.1:10248 0.0.0.0:* users:(("kubelet",pid=7,fd=21))
`, 7)
	if !slices.Equal(got, []string{"127.0.0.1:6443", "192.0.2.1:6443"}) {
		t.Errorf("%q", got)
	}
}

// A kube-proxy pod keeps the /etc/hosts that it started with, so it may try a lost host for ever.
func TestProxyWithoutConnection(t *testing.T) {
	const want = "127.0.0.1:6443"
	if got := (Facts{ProxyResolves: "10.0.0.11"}).Proxy(want); !got.Is("10.0.0.11:6443") {
		t.Errorf("with a stale address: %v", got)
	}
	for _, f := range []Facts{{}, {ProxyResolves: "127.0.0.1"}} {
		if got := f.Proxy(want); got.Known() {
			t.Errorf("resolving to %q without a connection: %v", f.ProxyResolves, got)
		}
	}
	if got := (Facts{ProxyResolves: "10.0.0.11", ProxyPeers: []string{want}}).Proxy(want); !got.Is(want) {
		t.Errorf("with a connection: %v", got)
	}
}
