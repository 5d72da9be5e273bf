package observe

import (
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestWithoutTheCAKey(t *testing.T) {
	full, err := pki.NewShared(pki.Options{})
	testenv.Check(t, err)
	three := observetest.Three(t)
	g, err := goal.Build(three.File, three.Artifacts, nil)
	testenv.Check(t, err)
	at, now := g.Layout.PKI, time.Now()
	admin := func(user string, lifetime time.Duration) []byte {
		cert, key, err := pki.UserClient(full, user, nil, lifetime, now.Add(-time.Hour))
		testenv.Check(t, err)
		text, err := kubeconfig.Kubeconfig("t", user, "https://api.test", full.CA.Cert, cert, key)
		testenv.Check(t, err)
		return text
	}
	node := func(lacks string, admins ...[]byte) inspect.Facts {
		f := inspect.Facts{Files: map[string][]byte{}, Admins: admins}
		for _, file := range full.Files(at) {
			f.Files[file.Path] = file.Content
		}
		delete(f.Files, lacks)
		return f
	}
	k := ReadKeys(g, map[model.HostID]inspect.Facts{"cp1": node(at.CA.Key, admin("expired", time.Minute)),
		"cp2": node(at.CA.Key, admin("valid", 9*time.Hour))}, nil)
	if k.Shared == nil || k.state(g.Hosts["cp1"].Node, "cp1", k.facts["cp1"]) != model.SharedKeys {
		t.Fatalf("the keys are unusable: %v", k.Err)
	}
	_, err = pki.EtcdTLS(*k.Shared, now)
	testenv.Check(t, err)
	cert, key, err := pki.AdminClient(*k.Shared, "quorate", time.Hour, now)
	testenv.Check(t, err)
	if pair, err := tls.X509KeyPair(cert, key); err != nil || pair.Leaf.Subject.CommonName != "valid" {
		t.Errorf("the client is %v: %v", pair.Leaf, err)
	}
	if _, _, err := pki.UserClient(*k.Shared, "ann", nil, time.Hour, now); !errors.Is(err, pki.MissingKeyError{Path: at.CA.Key}) {
		t.Errorf("a new certificate: %v", err)
	}
	for _, f := range k.Shared.Files(at) {
		if len(f.Content) == 0 {
			t.Errorf("an empty %s would be written", f.Path)
		}
	}
	if missing := missingKeys(g, k.Shared); !missing.CA || !strings.Contains(missing.Why.Error(), at.CA.Key) {
		t.Errorf("%+v", missing)
	}

	k = ReadKeys(g, map[model.HostID]inspect.Facts{"cp1": node(at.CA.Key), "cp2": node("")}, nil)
	if len(k.Shared.MissingKeys()) > 0 || k.state(g.Hosts["cp1"].Node, "cp1", k.facts["cp1"]) != model.PartialKeys {
		t.Error("a key that one node has is not copied to the other")
	}
	k = ReadKeys(g, map[model.HostID]inspect.Facts{"cp1": node(at.SAKey)}, nil)
	if k.Shared != nil || k.Err == nil || !strings.Contains(k.Err.Error(), at.SAKey) {
		t.Errorf("without %s: %v", at.SAKey, k.Err)
	}
}
