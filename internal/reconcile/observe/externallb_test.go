package observe

import (
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// The certificate identifies which API server responded.
func TestServerOf(t *testing.T) {
	ours := pkitest.Keys(t)
	o := &Observation{Goal: observetest.Outside(t, "api.prod.example:8443"), Facts: map[model.HostID]inspect.Facts{"w1": {}}}
	shown := map[model.HostID]*x509.Certificate{}
	for _, id := range []model.HostID{"cp1", "cp2"} {
		certs := o.Goal.Hosts[id].Certs
		text, _ := pkitest.Issue(t, ours, certs[slices.IndexFunc(certs, func(c pki.Cert) bool { return c.Name == pki.APIServer })], time.Now())
		shown[id] = pkitest.Parse(t, text)
		o.Facts[id] = inspect.Facts{Files: map[string][]byte{o.Goal.Layout.PKI.Leaf(pki.APIServer).Cert: text}}
	}
	for id, cert := range shown {
		if got := o.ServerOf(cert); got != model.SetOf(id) {
			t.Errorf("the certificate of %s is told as that of %v", id, got)
		}
	}
	if got := o.ServerOf(nil); !got.IsEmpty() {
		t.Errorf("none is told as that of %v", got)
	}
}

// A new host that gets no response from the endpoint blocks the plan. A refused connection does not, nor does a host that is already set
// up.
func TestSilentEndpointIsAnObstacle(t *testing.T) {
	g := observetest.Outside(t, "api.prod.example:8443")
	silent := Tried{Silent: true, Why: "does not respond within 6s"}
	for name, c := range map[string]struct {
		tried  Tried
		marker string
		says   string
	}{
		"silent":        {tried: silent, says: "the endpoint api.prod.example:8443 does not respond within 6s"},
		"refused":       {tried: Tried{Why: "refuses connections"}},
		"could not ask": {tried: Tried{Err: errors.New("x")}},
		"set up":        {tried: silent, marker: "prod"},
	} {
		f := inspect.Facts{Arch: "x86_64", Addresses: []string{"192.0.2.1"}, Marker: c.marker}
		ob := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp1": f}, Tried: map[model.HostID]Tried{"cp1": c.tried}}
		got := obstacle(g, ob, "cp1", f)
		if (got == "") != (c.says == "") || !strings.Contains(got, c.says) {
			t.Errorf("%s: %q", name, got)
		}
		if c.says != "" && !strings.Contains(got, "cp3 192.0.2.3:6443") {
			t.Errorf("%s: it does not say where to lead: %q", name, got)
		}
	}
}

// Without backends, a plan could not tell that starting the API servers brings the nodes back.
func TestExternalLBRoutesToStoppedServersWhileNoneRuns(t *testing.T) {
	stopped := inspect.Facts{Services: map[model.Component]service.State{model.APIServer: {Installed: true}}}
	running := inspect.Facts{Services: map[model.Component]service.State{model.APIServer: {Installed: true, Up: true}}}
	o := &Observation{Facts: map[model.HostID]inspect.Facts{"cp1": stopped, "cp2": stopped, "w1": {}}}

	if got := o.apiServers().String(); got != model.SetOf[model.HostID]("cp1", "cp2").String() {
		t.Errorf("while all are stopped: %s", got)
	}

	o.Facts["cp2"] = running
	if got := o.apiServers().String(); got != "cp2" {
		t.Errorf("while one runs: %s", got)
	}
}
