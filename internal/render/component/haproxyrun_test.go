package component_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lb/lbtest"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/testenv"
)

// A real HAProxy retains open connections to an API server that is not ready, and closes them once it stops responding.
func TestHAProxySessions(t *testing.T) {
	binary := testenv.Binary(t, "haproxy")
	dir := t.TempDir()
	certs := lbtest.Certify(t, dir)
	// A check's handshake must fit into its interval, also on a busy machine.
	in := twoBalancers(func(lb *spec.LoadBalancer) { lb.HAProxy = &spec.HAProxy{CheckMilliseconds: 1000} })
	in.LoadBalancers, in.APIServers = in.LoadBalancers[1:], in.APIServers[:2]
	in.Layout.HAProxy.Run, in.Layout.PKI.CA.Cert = dir, certs.CA
	servers := map[string]*lbtest.Server{}
	at := testenv.FreeAddress(t).String()
	swap := []string{"  user haproxy\n", "", "  group haproxy\n", "", "bind :6443", "bind " + at,
		"bind :8404", "bind " + testenv.FreeAddress(t).String(), "bind 127.0.0.1:8405", "bind " + testenv.FreeAddress(t).String()}
	for _, n := range in.APIServers {
		s := lbtest.Serve(t, n.Name, certs, nil)
		servers[n.Name], swap = s, append(swap, n.Address+":6443", s.Address)
	}
	svc := mustRender(t, component.HAProxy, in)
	file := filepath.Join(dir, "haproxy.cfg")
	testenv.WriteFile(t, file, strings.NewReplacer(swap...).Replace(rendered(svc)), 0o600)
	cmd := exec.Command(binary, "-db", "-f", file)
	cmd.Env = append(os.Environ(), "QUORATE_STATS_USER=u", "QUORATE_STATS_PASSWORD=p")
	testenv.Start(t, cmd)
	ask := func(c *http.Client) (string, error) {
		r, err := c.Get("https://" + at + "/who")
		if err != nil {
			return "", err
		}
		defer r.Body.Close()
		who, err := io.ReadAll(r.Body)
		return string(who), err
	}
	client := func() *http.Client { // with one connection
		return &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{MaxConnsPerHost: 1,
			TLSClientConfig: &tls.Config{RootCAs: certs.Pool, MinVersion: tls.VersionTLS12}}}
	}
	standing, mine := client(), ""
	testenv.Eventually(t, time.Minute, "an API server answers", func() (err error) { mine, err = ask(standing); return err })
	servers[mine].Readyz.Store(http.StatusInternalServerError)
	for n := 0; n < 5; { // until it gets no new connections
		who, err := ask(client())
		if err != nil {
			t.Fatal(err)
		}
		if n++; who == mine {
			n = 0
		}
		time.Sleep(50 * time.Millisecond)
	}
	time.Sleep(2 * time.Second) // at least two checks
	seen := servers[mine].Seen.Load()
	if who, err := ask(standing); err != nil || who != mine {
		t.Errorf("what was open to %s is now at %q, %v (it has taken %d connections)", mine, who, err, seen)
	}
	servers[mine].Hang()
	testenv.Eventually(t, time.Minute, "another one answers once it hangs", func() error {
		if who, err := ask(standing); err != nil || who == mine {
			return fmt.Errorf("%q: %w", who, err)
		}
		return nil
	})
}
