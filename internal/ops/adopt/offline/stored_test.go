package offline

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

// stopped returns a control plane node whose stopped etcd has written the keys and values in history, in order. An empty value is a
// deletion. after is called whenever a command has run on the host.
func stopped(t *testing.T, after func(db string), history ...string) Source {
	dir := t.TempDir()
	file := filepath.Join(dir, "member/snap/db")
	testenv.Must(0, os.MkdirAll(filepath.Dir(file), 0o700))
	db := testenv.Must(bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true}))
	defer db.Close()
	testenv.Must(0, db.Update(func(tx *bbolt.Tx) error {
		keys := testenv.Must(tx.CreateBucket([]byte("key")))
		testenv.Must(tx.CreateBucket([]byte("meta")))
		for i := 0; i < len(history); i += 2 {
			revision := etcd.RevisionKey(int64(i), 0)
			if history[i+1] == "" {
				revision = append(revision, 't')
			}
			kv := mvccpb.KeyValue{Key: []byte(history[i]), Value: []byte(history[i+1]), ModRevision: int64(i)}
			testenv.Must(0, keys.Put(revision, testenv.Must(proto.Marshal(&kv))))
		}
		return testenv.Must(tx.CreateBucket([]byte("members"))).Put([]byte("7"),
			[]byte(`{"id":7,"peerURLs":["https://192.0.2.1:2380"],"name":"cp1"}`))
	}))
	h := hosttest.New("cp1")
	h.Handle(func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
		defer after(file)
		return hosttest.RunLocally(ctx, c, in)
	})
	return Source{Host: h, Flag: func(_, name string) string { return map[string]string{"data-dir": dir}[name] }}
}

func TestFromDisk(t *testing.T) {
	config := func(value string) string {
		raw := testenv.Must((&corev1.ConfigMap{Data: map[string]string{"k": value}}).Marshal())
		return "k8s\x00" + string(testenv.Must((&runtime.Unknown{Raw: raw}).Marshal()))
	}
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	s := stopped(t, func(string) {
		if left := testenv.Must(os.ReadDir(tmp)); len(left) > 0 {
			t.Errorf("a kill would leave %v", left)
		}
	}, "/registry/configmaps/a/b", config("old"), "/registry/minions/gone", `{"metadata":{"name":"gone"}}`,
		"/registry/secrets/a/large", strings.Repeat("x", host.DownloadPart), "/registry/minions/w1", `{"metadata":{"name":"w1"}}`,
		"/registry/minions/gone", "", "/registry/configmaps/a/b", config("new"), "/registry/configmaps/a/bc", "k8s:enc:aescbc")
	c, err := Read(t.Context(), s, "a/b")
	if err != nil || len(c.Nodes) != 1 || c.Nodes[0].Name != "w1" || c.ConfigMaps["a/b"]["k"] != "new" ||
		len(c.Members) != 1 || c.Members[0].Name != "cp1" || len(c.Members[0].PeerURLs) != 1 {
		t.Errorf("%v: %+v", err, c)
	}
}

func TestNothingIsGuessed(t *testing.T) {
	written := func(db string) {
		testenv.Must(0, os.WriteFile(db, bytes.ReplaceAll(testenv.Must(os.ReadFile(db)), []byte("cp1"), []byte("cp2")), 0o600))
	}
	for want, s := range map[string]Source{
		"it is encrypted":                 stopped(t, func(string) {}, "/registry/minions/w1", "k8s:enc:aescbc:v1:"),
		"changed while it was being read": stopped(t, written),
	} {
		if _, err := Read(t.Context(), s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestOnlyTheEndIsForgiven(t *testing.T) {
	then := func() time.Time { return time.Now().AddDate(-3, 0, 0) }
	ours, others := testenv.Must(pki.NewShared(pki.Options{Now: then})), testenv.Must(pki.NewShared(pki.Options{Now: then}))
	cert, key, err := pki.Issue(ours, pki.Cert{Name: "etcd", CommonName: "etcd", Issuer: pki.EtcdCA, Server: true, DNS: []string{"cp1"},
		Days: 365}, then())
	shown := []*x509.Certificate{testenv.Must(tls.X509KeyPair(testenv.Must(cert, err), key)).Leaf}
	takes := func(by pki.Shared, name string) bool {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(by.EtcdCA.Cert)
		return pki.EvenIfExpired(&tls.Config{RootCAs: roots}, name).VerifyConnection(tls.ConnectionState{PeerCertificates: shown}) == nil
	}
	if expired, name, ca := takes(ours, "cp1"), takes(ours, "cp2"), takes(others, "cp1"); !expired || name || ca {
		t.Errorf("taken: expired %t, of another name %t, of another authority %t", expired, name, ca)
	}
}
