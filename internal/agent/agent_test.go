package agent

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/filelock"
	"quorate.dev/quorate/internal/util/testenv"
)

func newRound(t *testing.T) *round {
	r := &round{Config: Config{Cluster: "prod", Host: "cp1", ControlPlane: true, Days: 365}, now: time.Now(), say: func(string) {},
		shared: testenv.Must(pki.NewShared(pki.Options{})), metrics: metrics{}}
	r.at.Own.Run, r.at.Own.Snapshots = t.TempDir(), t.TempDir()
	return r
}

func (r *round) issue(t *testing.T, c pki.Cert) (cert, key []byte) {
	t.Helper()
	c.Issuer = pki.KubernetesCA
	return pkitest.Issue(t, r.shared, c, r.now)
}

func TestCertificatesLastAsLongAsTheirAuthority(t *testing.T) {
	r, dir := newRound(t), t.TempDir()
	want := pki.Cert{CommonName: "x", Organizations: []string{"o"}, DNS: []string{"a"}, IPs: []string{"192.0.2.1"}, Server: true}
	cert, key := r.issue(t, want)
	c := Cert{Name: "x", Path: testenv.WriteFile(t, dir+"/x", cert, 0o600), Copies: []string{testenv.WriteFile(t, dir+"/copy", cert, 0o600)},
		Restart: "echo >>" + dir + "/restarts"}
	r.Certs = []Cert{c}
	start := r.now
	for _, month := range []int{7, 9, 16, 18, 60, 19} { // the last two: the clock jumps ahead, then is corrected
		r.now = start.AddDate(0, month, 0)
		r.certificates(t.Context())
		text := testenv.Must(os.ReadFile(c.Copies[0]))
		testenv.Must(tls.X509KeyPair(text, key))
		if why := pki.Explain(testenv.Must(pki.Inspect(text, r.shared.CA.Cert)), want, r.now); why != "" || len(r.report.Problems) > 0 {
			t.Fatalf("month %d: %s %q", month, why, r.report.Problems)
		}
	}
	for _, month := range []int{115, 119} {
		r.now = start.AddDate(0, month, 0)
		r.certificates(t.Context())
	}
	if n := len(testenv.Must(os.ReadFile(dir + "/restarts"))); n != 5 || !strings.Contains(strings.Join(r.report.Problems, ""),
		"with its CA") {
		t.Errorf("%d restarts, %q", n, r.report.Problems)
	}
}

func TestRenewalLeavesOtherUsersOfAKubeconfig(t *testing.T) {
	r := newRound(t)
	encoded := func(user string) string {
		cert, _ := r.issue(t, pki.Cert{CommonName: user, Client: true})
		return base64.StdEncoding.EncodeToString(cert)
	}
	other := encoded("dev")
	file := testenv.WriteFile(t, t.TempDir()+"/admin.conf", `kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c, user: admin}}]
clusters: [{name: c, cluster: {server: "https://192.0.2.1"}}]
users:
- name: dev
  user:
    client-certificate-data: `+other+`
- name: admin
  user:
    client-certificate-data: `+encoded("kubernetes-admin")+"\n", 0o600)
	r.Certs, r.now = []Cert{{Name: "admin", Path: file, KeyPath: file}}, r.now.AddDate(0, 9, 0)
	r.certificates(t.Context())
	cert, text, err := r.Certs[0].read()
	if err != nil || cert.Subject.CommonName != "kubernetes-admin" || due(cert, r.now) || !strings.Contains(string(text), other) {
		t.Errorf("%v, %q\n%s", err, r.report.Problems, text)
	}
}

func TestRenewalWaitsForApplyAndGoesOnAfterAFailure(t *testing.T) {
	r, dir := newRound(t), t.TempDir()
	cert, _ := r.issue(t, pki.Cert{CommonName: "x", Client: true})
	r.Certs, r.now = []Cert{{Name: "x", Path: testenv.WriteFile(t, dir+"/x", cert, 0o600), Restart: "false"}}, r.now.AddDate(0, 9, 0)
	after := func(deeds, problems int) {
		t.Helper()
		if r.certificates(t.Context()); len(r.report.Did) != deeds || len(r.report.Problems) != problems {
			t.Fatalf("%+v", r.report)
		}
	}
	held := testenv.Must(r.lock("lock"))
	after(0, 0)
	filelock.Release(held)
	after(1, 1)
	r.Certs[0].Restart = "true"
	after(2, 1)
	after(2, 1)
}

func TestServerThatShowsAnother(t *testing.T) {
	r, s := newRound(t), httptest.NewTLSServer(nil)
	defer s.Close()
	at := s.Listener.Addr().String()
	if r.showsOther(t.Context(), at, s.Certificate(), r.now) != nil || r.showsOther(t.Context(), at, &x509.Certificate{}, r.now) == nil {
		t.Error("what it shows is not told from another certificate")
	}
}

func TestWhoGetsARenewal(t *testing.T) {
	r := newRound(t)
	const w1 = "system:node:w1"
	ask := func(user string, c pki.Cert) kubeapi.Renewal {
		cert, key := r.issue(t, c)
		return kubeapi.Renewal{User: user, Old: cert, Request: testenv.Must(pki.Possession(key))}
	}
	serving, proxy := pki.Cert{CommonName: w1, Server: true}, pki.Cert{CommonName: "system:kube-proxy", Client: true}
	keyless := ask(w1, proxy)
	keyless.Request = ask(w1, proxy).Request
	for name, a := range map[string]kubeapi.Renewal{
		"yes: its own": ask(w1, serving), "yes: kube-proxy's": ask(w1, proxy), "another node's": ask("system:node:w2", serving),
		"a node that left": ask("system:node:w3", proxy), "no node": ask("w1", proxy), "without the key": keyless,
		"a client's": ask(w1, pki.Cert{CommonName: w1, Client: true}), "a person's": ask(w1, pki.Cert{CommonName: "admin", Client: true}),
		"not due": ask(w1, pki.Cert{CommonName: w1, Server: true, Days: 3000}), "nothing": {User: w1},
	} {
		if _, err := entitled(a, []string{"w1", "w2"}, r.now.AddDate(0, 9, 0)); (err == nil) != strings.HasPrefix(name, "yes") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhenToDefragment(t *testing.T) {
	for is, want := range map[[2]int64]bool{{3e9, 1e9}: true, {1e9, 1e8}: false, {8e9, 6e9}: false} {
		if worthDefrag(etcd.Status{DBSize: is[0], DBSizeInUse: is[1]}, 1e9) != want {
			t.Errorf("%d: want %t", is, want)
		}
	}
}

func TestMembersAreMatchedByPeerAddress(t *testing.T) {
	r := &round{Config: Config{Peers: map[string]string{"cp1": "192.0.2.1", "cp2": "2001:db8::2"}}}
	for _, c := range [][3]string{{"etcd-cp1", "192.0.2.1", "cp1"}, {"", "[2001:db8:0::2]", "cp2"}, {"cp1", "192.0.2.9", "member a"},
		{"cp2", "cp2.example", "cp2"}} {
		if got := r.hostOf(etcd.Member{ID: 10, Name: c[0], PeerURLs: []string{"https://" + c[1] + ":2380"}}); got != c[2] {
			t.Errorf("%q: %s", c, got)
		}
	}
}

func TestShelve(t *testing.T) {
	r, puts := newRound(t), 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if puts++; puts == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		w.Header().Set("ETag", "x")
	}))
	defer server.Close()
	r.Keep.Snapshots = spec.Snapshots{Count: 2, Days: 30, S3: &spec.S3{URL: server.URL + "/b",
		CredentialsFile: testenv.WriteFile(t, t.TempDir()+"/key", s3.Credentials{ID: "a", Secret: "b"}.Text(), 0o600)}}
	for _, prefix := range []string{"keep-prod-", "keep-prod-2-", ""} { // ours, another cluster's, saved by hand
		for day := range 3 {
			testenv.WriteFile(t, filepath.Join(r.folder(), prefix+r.now.AddDate(0, 0, -day).UTC().Format(stamp)+".db"), "x", 0o600)
		}
	}
	for _, left := range []int{8, 7, 7} {
		if err := r.shelve(t.Context()); err != nil || len(testenv.Must(os.ReadDir(r.folder()))) != left {
			t.Fatalf("%v, %v; want %d files", err, testenv.Must(os.ReadDir(r.folder())), left)
		}
		r.now = r.now.AddDate(1, 0, 0)
	}
	if puts != 2 || len(r.report.Problems) != 1 || time.Since(r.report.Sent.At) > time.Hour {
		t.Errorf("%d tries, %+v", puts, r.report)
	}
}

func TestStepOfTheClockExpiresNoSnapshot(t *testing.T) {
	r := newRound(t)
	r.Keep.Snapshots = spec.Snapshots{Count: 8, Days: 30}
	for day := range 3 {
		testenv.WriteFile(t, filepath.Join(r.folder(), r.prefix()+r.now.AddDate(0, 0, -day).UTC().Format(stamp)+".db"), "x", 0o600)
	}
	runAfter := func(days int) int {
		r.report.At, r.now = r.now, r.now.Add(time.Duration(days)*24*time.Hour)
		r.watchClock()
		testenv.Check(t, r.shelve(t.Context()))
		return len(testenv.Must(r.saved()))
	}
	left := runAfter(365)
	for day := range 30 {
		if left != 3 {
			t.Fatalf("%d days after the step, %d of 3 snapshots are left", day, left)
		}
		left = runAfter(1)
	}
	if left = runAfter(1); left != 1 {
		t.Errorf("after 31 days, %d snapshots are left, want only the newest", left)
	}
}

func TestAnotherHostSavesTheNext(t *testing.T) {
	l := last{Host: "cp1", At: time.Now()}
	then := l.At.Add(time.Hour)
	if l.over(time.Hour, "cp1", 3, then) || !l.over(time.Hour, "cp2", 3, then) || !l.over(time.Hour, "cp1", 3, then.Add(yieldTime)) {
		t.Error("the same host must wait, and only a while")
	}
}
