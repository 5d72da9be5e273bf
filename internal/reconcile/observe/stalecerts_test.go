package observe

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/testenv"
)

// A kubelet that reads its serving certificate once must restart when that is due for
// renewal, and when it was renewed since.
func TestCertificateReadOnce(t *testing.T) {
	shared, err := pki.NewShared(pki.Options{})
	if err != nil {
		t.Fatal(err)
	}
	cert := pki.Cert{Name: pki.KubeletServer, Path: "/pki/kubelet.crt", Issuer: pki.KubernetesCA, CommonName: "system:node:cp1", Server: true}
	now := time.Now()
	text, _, err := pki.Issue(shared, cert, now)
	if err != nil {
		t.Fatal(err)
	}
	want := &goal.Host{Certs: []pki.Cert{cert}}
	want.Services[model.Kubelet] = &service.Service{Name: "kubelet", Once: []string{cert.Path}}
	began := now.Add(-time.Hour)
	// The facts of a host whose kubelet has been running for an hour.
	seen := func(changed time.Time) inspect.Facts {
		h := hosttest.New("cp1")
		h.Handle(observetest.Answers("units", "Id=kubelet.service\nLoadState=loaded\nActiveState=active\nSubState=running\nMainPID=7\n"+
			"ActiveEnterTimestampMonotonic=400000000\n", "uptime", "4000 1", "clock", fmt.Sprint(now.Unix(), ".5"),
			"ctimes", fmt.Sprintf("%d %s\n", changed.Unix(), cert.Path)), "sh")
		f := inspect.Probe(t.Context(), h, &goal.Goal{Layout: layout.Systemd()}, "cp1", limits.Probe)
		if f.Err != nil {
			t.Fatal(f.Err)
		}
		f.Files = map[string][]byte{cert.Path: text}
		return f
	}
	keys := Keyring{Shared: &shared}
	for _, c := range []struct {
		changed, now time.Time
		why          string
	}{
		{began.Add(-time.Minute), now, ""},
		{began.Add(time.Minute), now, "was renewed"},
		{began.Add(-time.Minute), now.AddDate(0, 0, 364), "is due for renewal"},
		{began, now, ""}, // it cannot be determined
	} {
		got := hasOldCert(want, model.Kubelet, keys, seen(c.changed), c.now)
		if (got == "") != (c.why == "") || !strings.Contains(got, c.why) {
			t.Errorf("changed %s, now %s: %q, want %q", c.changed, c.now, got, c.why)
		}
	}
	want.Services[model.Kubelet].Once = nil // the kubelet reloads it
	if got := hasOldCert(want, model.Kubelet, keys, seen(began.Add(time.Minute)), now); got != "" {
		t.Error(got)
	}
}

func TestOldAPIServerRestartsForCertificates(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		version, renewed string
		restarts         bool
	}{
		{"v1.16.15", "/serving.pem", true}, {"v1.17.5", "/serving.pem", false}, {"v1.17.5", "/client.pem", true},
		{"v1.17.5", "/etcd.pem", false}, {"v1.19.0", "/client.pem", false},
	} {
		want, h := &goal.Host{Certs: []pki.Cert{{Path: c.renewed}}}, &model.Host{ServesName: model.Is(false)}
		want.Services[model.APIServer], want.Inputs.Spec.Kubernetes.Version = &service.Service{}, c.version
		f := inspect.Facts{Services: map[model.Component]service.State{}}
		f.Services[model.APIServer] = service.State{Up: true, Started: now.Add(-time.Hour), FileTimes: map[string]time.Time{},
			Argv: strings.Fields("kube-apiserver --tls-cert-file=/serving.pem --kubelet-client-certificate /client.pem --etcd-certfile=/etcd.pem")}
		for _, probed := range want.AllKeyPaths() {
			f.Services[model.APIServer].FileTimes[probed] = now
		}
		restartsForCerts(h, want, Keyring{}, f, now)
		awaitsRestart(h, want)
		if h.Components[model.APIServer].HasOlderKeys() != c.restarts || h.ServesName.Known() == (c.version == "v1.16.15") {
			t.Errorf("%v: %v, %v", c, h.Components[model.APIServer].Running, h.ServesName)
		}
	}
}

func TestCertificateInKubeletConf(t *testing.T) {
	now, shared := time.Now(), testenv.Must(pki.NewShared(pki.Options{}))
	cert, _, err := pki.UserClient(shared, "system:node:cp1", nil, 365*day, now)
	testenv.Check(t, err)
	want := &goal.Host{Certs: []pki.Cert{{OnlyEnd: true}}}
	want.Node.ControlPlane, want.Inputs.Layout.Origins = true, model.AllOf(model.FoundPods)
	for _, c := range []struct {
		version string
		years   int
		renewed bool
	}{{"v1.15.12", 0, false}, {"v1.15.12", 2, true}, {"v1.30.3", 2, false}} {
		want.Inputs.Spec.Kubernetes.Version = c.version
		why := certs(want, Keyring{Shared: &shared}, inspect.Facts{KubeletEmbedded: cert}, now.AddDate(c.years, 0, 0)).Why()
		if strings.Contains(why, "kubelet.conf") != c.renewed {
			t.Errorf("%v: %q", c, why)
		}
	}
}

func TestRenewalRestartsOnlyRunningUnitsThatDoNotReload(t *testing.T) {
	const path, other = "/srv/scheduler.pem", "/srv/other.pem"
	shared := pkitest.Keys(t)
	now := time.Now()
	text, _ := pkitest.Issue(t, shared, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "system:kube-scheduler"}, now)
	due := pkitest.Parse(t, text).NotAfter.Add(-time.Hour)
	expiredOwn, _ := pkitest.Issue(t, shared, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "other"}, now.Add(-2*time.Hour))
	expiredForeign := pkitest.SelfSigned(t, &x509.Certificate{NotAfter: now}, pkitest.NewKey(t))

	for name, tc := range map[string]struct {
		at                        time.Time
		other                     []byte
		serving, stopped, restart bool
	}{
		"due":                   {at: due, restart: true},
		"expired":               {at: due.AddDate(0, 0, 1)},
		"not due":               {at: now},
		"a serving certificate": {at: due, serving: true},
		"a stopped unit":        {at: due, stopped: true},

		"another has expired":                        {at: due, other: expiredOwn},
		"another has expired, but cannot be renewed": {at: due, other: expiredForeign, restart: true},
	} {
		want := &goal.Host{Certs: []pki.Cert{{Path: path, Issuer: pki.AnyCA, OnlyEnd: true}, {Path: other, Issuer: pki.AnyCA, OnlyEnd: true}}}
		f := inspect.Facts{Files: map[string][]byte{path: text, other: tc.other}}
		f.Services = map[model.Component]service.State{model.Scheduler: {Up: !tc.stopped}}
		f.Inventory.Components[model.Scheduler].Credentials = []inventory.Credential{{Path: path, InKubeconfig: !tc.serving}}

		if got := renewalRestarts(want, Keyring{Shared: &shared}, f, tc.at); got != (model.ComponentSet{model.Scheduler: tc.restart}) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
