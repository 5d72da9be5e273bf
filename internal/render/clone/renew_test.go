package clone

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/pki/pkitest"
)

// Only certificates that expire soon are reissued, with the same subject and SANs.
func TestRenewed(t *testing.T) {
	begun := time.Now()
	now := begun.AddDate(0, 11, 20) // they are valid for a year
	shared := pkitest.Keys(t)
	leaf := func(cn string, days int) (cert, key []byte) {
		c := want(cn, "10.0.0.11")
		c.Days = days
		return pkitest.Issue(t, shared, c, begun)
	}
	old, oldKey := leaf("kubernetes", 365)
	good, goodKey := leaf("etcd", 3650)
	conf, err := kubeconfig.Kubeconfig("c", "u", "https://127.0.0.1:8443", shared.CA.Cert, old, oldKey)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]File{"/k/a.pem": {Text: old, Mode: 0o644, Owner: "kube:kube"}, "/k/a.key": {Text: oldKey, Mode: 0o600},
		"/k/b.pem": {Text: good}, "/k/b.key": {Text: goodKey}, "/k/conf": {Text: conf}}
	certs := map[string]string{"/k/a.pem": "/k/a.key", "/k/b.pem": "/k/b.key", "/k/conf": "/k/conf", "/k/other.pem": "/k/other.key",
		"/k/none": "/k/none"}
	files, err := Renewed(found, certs, shared, now)
	if err != nil {
		t.Fatal(err)
	}
	var at []string
	made := map[string][]byte{}
	for _, f := range files {
		at = append(at, f.Path)
		made[f.Path] = f.Content
		if was := found[f.Path]; f.Mode != was.Mode || f.Owner != was.Owner {
			t.Errorf("%s is %o of %s", f.Path, f.Mode, f.Owner)
		}
		if strings.Contains(string(f.Content), string(oldKey)) {
			t.Errorf("%s has the old key", f.Path)
		}
	}
	if !slices.Equal(at, []string{"/k/a.key", "/k/a.pem", "/k/conf"}) {
		t.Errorf("%q are issued again", at)
	}
	k, err := edit.ReadKubeconfig(string(made["/k/conf"]))
	if err != nil {
		t.Fatal(err)
	}
	for name, pair := range map[string][2][]byte{"a.pem": {made["/k/a.pem"], made["/k/a.key"]},
		"conf": {decoded(k.Get(edit.ClientCertData)), decoded(k.Get(edit.ClientKeyData))}} {
		if _, err := tls.X509KeyPair(pair[0], pair[1]); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if is, err := pki.Inspect(pair[0], shared.CA.Cert); err != nil || !pki.Current(is, want("kubernetes", "10.0.0.11"), now) {
			t.Errorf("%s: %v %s", name, err, pki.Explain(is, want("kubernetes", "10.0.0.11"), now))
		}
	}
	found["/k/chain.pem"], certs["/k/chain.pem"] = found["/k/a.pem"], "/k/a.key"
	if _, err := Renewed(found, certs, shared, now); err == nil || !strings.Contains(err.Error(), "share the key /k/a.key") {
		t.Errorf("two certificates with one key: %v", err)
	}
}

// One CA serves all purposes. Certificates are reissued from the switch on, also for a host that comes back after the old CA was dropped.
func TestRenewedInRotation(t *testing.T) {
	now := time.Now()
	shared := pkitest.Keys(t)
	shared.EtcdCA, shared.FrontProxyCA = shared.CA, shared.CA
	cert, key, err := pki.Issue(shared, want("admin", "10.0.0.11"), now)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]File{"/k/a.pem": {Text: slices.Concat(cert, shared.CA.Cert)}, "/k/a-key.pem": {Text: key},
		"/k/a.pem.old": {Text: cert},
		"/k/ca.pem":    {Text: shared.CA.Cert}, "/k/ca-key.pem": {Text: shared.CA.Key}}
	for g := model.Generation(1); g <= 3; g++ {
		if shared, err = shared.AdvanceCA(model.KubernetesCA, g, 0, now); err != nil {
			t.Fatal(err)
		}
		files, err := Renewed(found, ReplacedPairs(found, shared.EtcdCA.Replaced, now), shared, now)
		if err != nil || len(files) != 2*model.Ordinal(g > 1) {
			t.Fatalf("generation %d: %d files, %v", g, len(files), err)
		}
		if g == 1 {
			continue
		}
		pair, err := tls.X509KeyPair(files[1].Content, files[0].Content)
		if err != nil || files[1].Path != "/k/a.pem" || len(pair.Certificate) != 1 || string(files[0].Content) == string(key) {
			t.Fatalf("generation %d: %s has the old key or the old CA, or %v", g, files[1].Path, err)
		}
		if is, err := pki.Inspect(files[1].Content, shared.EtcdCA.Issuing()); err != nil || !pki.Current(is, want("admin", "10.0.0.11"), now) {
			t.Errorf("generation %d: %v %s", g, err, pki.Explain(is, want("admin", "10.0.0.11"), now))
		}
	}
	if pairs := ReplacedPairs(found, shared.CA.Replaced, now.AddDate(2, 0, 0)); len(pairs) > 0 {
		t.Errorf("expired certificates would be revived: %v", pairs)
	}
}
