package collect

import (
	"bytes"
	"context"
	"crypto/x509"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

const (
	pastEndpoint = "api.prod.example:8443"
	pastName     = "api.prod.example"
)

// pastHosts is a hosts file that also has a manual entry for the name.
var pastHosts = "127.0.0.1 localhost\n" + topology.HostsBlock(pastEndpoint, layout.Loopback, nil) + "192.0.2.99 " + pastName + "\n"

// The script resolves the name with the future hosts file, and changes nothing.
func TestPastScript(t *testing.T) {
	testenv.Command(t, "unshare", "-m", "--propagation", "private", "mount", "-t", "tmpfs", "x", "/mnt")
	before := testenv.ReadFile(t, "/etc/hosts")
	mounts := func() (at []string) { // only the script's mount points, since other tests mount elsewhere
		b := testenv.ReadFile(t, "/proc/self/mounts")
		for l := range strings.Lines(string(b)) {
			if f := strings.Fields(l); strings.HasPrefix(f[1], "/mnt") || strings.HasPrefix(f[1], "/etc") || strings.HasPrefix(f[1], "/run/") &&
				!strings.HasPrefix(f[1], "/run/netns") {
				at = append(at, l)
			}
		}
		return at
	}
	mounted := mounts()
	for name, c := range map[string]struct{ block, want string }{
		"ours":          {topology.HostsBlock(pastEndpoint, layout.Loopback, nil), layout.Loopback},
		"somebody's":    {topology.HostsBlock(pastEndpoint, "", nil), "192.0.2.99"},
		"with no block": {"", "192.0.2.99"},
	} {
		cmd := exec.Command("sh", "-c", pastText, "sh", pastName)
		cmd.Stdin = strings.NewReader(topology.MergeHosts(pastHosts, c.block))
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), c.want+" ") {
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
	nobody := exec.Command("sh", "-c", pastText, "sh", "nobody.invalid")
	nobody.Stdin = strings.NewReader(pastHosts)
	if out, err := nobody.CombinedOutput(); err != nil || len(out) > 0 && string(out) != "silent\n" {
		t.Errorf("a name that leads nowhere: %v: %s", err, out)
	}
	if after, err := os.ReadFile("/etc/hosts"); err != nil || !bytes.Equal(before, after) || !slices.Equal(mounts(), mounted) {
		t.Errorf("the host has changed: %v", err)
	}
	none := exec.Command("/bin/sh", "-c", pastText, "sh", pastName)
	none.Env = []string{"PATH=/nowhere"}
	if out, err := none.CombinedOutput(); err == nil || !strings.Contains(string(out), "install util-linux") {
		t.Errorf("without unshare: %v: %s", err, out)
	}
}

// pastObservation returns a cluster that is switching away from its own load balancers. f are the facts of cp1, from which the endpoint
// is tested.
func pastObservation(t *testing.T, f inspect.Facts) *observe.Observation {
	t.Helper()
	if f.HostsBlock == "" {
		f.HostsBlock = topology.HostsBlock(pastEndpoint, layout.Loopback, nil)
	}
	f.Addresses = []string{"127.0.0.1", "192.0.2.1"}
	hasLB := map[model.Component]service.State{model.Nginx: {Up: true}}
	return &observe.Observation{Goal: observetest.Outside(t, pastEndpoint),
		Facts: map[model.HostID]inspect.Facts{"cp1": f, "cp2": {Services: hasLB}}}
}

// While the name points to quorate's load balancer, the test bypasses it, and explains any failure.
func TestTryPast(t *testing.T) {
	closes := serving(t, func(net.Conn) {})
	vip := topology.HostsBlock(pastEndpoint, "192.0.2.100", nil)
	for name, c := range map[string]struct {
		facts  inspect.Facts
		leads  string
		exit   string // why the script fails
		says   string
		silent bool
		err    bool
	}{
		"it is there":              {leads: "192.0.2.99 STREAM\n192.0.2.99 DGRAM\n", says: "no backend responds"},
		"of two the first refuses": {leads: "192.0.2.98 STREAM\n192.0.2.99 STREAM\n", says: "refuses connections"},
		"a name that is nowhere":   {leads: "", says: "cannot be resolved", silent: true},
		"the host itself":          {leads: "192.0.2.1 STREAM\n", says: "would resolve to the host itself (192.0.2.1)"},
		"loopback":                 {leads: "::1 STREAM\n", says: "would resolve to the host itself (::1)"},
		"mapped loopback":          {leads: "::ffff:127.0.1.1 STREAM\n", says: "would resolve to the host itself (127.0.1.1)"},
		"one of two is the host":   {leads: "192.0.2.99 STREAM\n127.0.0.1 STREAM\n", says: "would resolve to the host itself"},
		"another's front door":     {leads: "192.0.2.2 STREAM\n", says: "quorate's load balancer on cp2 (192.0.2.2:8443)"},
		"the virtual address": {facts: inspect.Facts{HostsBlock: vip}, leads: "192.0.2.100 STREAM\n",
			says: "the virtual IP of quorate's load balancers (192.0.2.100)"},
		"no unshare":   {exit: "unshare is not installed; install util-linux", says: "install util-linux", err: true},
		"DNS is mute":  {leads: "silent\n", says: "its DNS server does not respond", err: true},
		"what is said": {leads: "$(reboot) STREAM\n-f\n", says: "cannot be resolved", silent: true},
		"another name": {facts: inspect.Facts{HostsBlock: topology.HostsBlock("old.example:8443", layout.Loopback, nil)},
			says: "would replace old.example while the"},
		"another port": {facts: inspect.Facts{Server: "https://api.prod.example:6444"},
			says: "would replace api.prod.example:6444 while the"},
	} {
		h := hosttest.New("cp1")
		h.Put(goal.HostsPath, pastHosts)
		h.DialTo("tcp", "192.0.2.99:8443", "tcp", closes)
		h.DialTo("tcp", "192.0.2.98:8443", "tcp", "127.0.0.1:1")
		h.Handle(func(_ context.Context, _ host.Cmd, in []byte) (host.Result, error) {
			if c.exit != "" {
				return host.Result{}, &host.ExitError{Host: "cp1", Code: 1, Stderr: c.exit}
			}
			if strings.Contains(string(in[bytes.LastIndex(in, []byte("127.0.0.1 localhost")):]), "127.0.0.1 "+pastName) {
				t.Errorf("%s: quorate's own line is still there", name)
			}
			return hosttest.Framed(in, "output", c.leads)
		}, "sh")
		got := tryFrom(t.Context(), pastObservation(t, c.facts), h, "cp1", x509.NewCertPool())
		why := got.Why
		if got.Err != nil {
			why = got.Err.Error()
		}
		if !got.Past || got.Answers || got.Silent != c.silent || (got.Err != nil) != c.err || !strings.Contains(why, c.says) {
			t.Errorf("%s: %+v", name, got)
		}
		if up := got.Known(); !up.Is(false) {
			t.Errorf("%s is told as %v", name, up)
		}
	}
}

// If quorate's block has no entry for the endpoint, no lookup is needed.
func TestTryWithoutBlock(t *testing.T) {
	h := hosttest.New("cp1")
	h.DialTo("tcp", pastEndpoint, "tcp", serving(t, func(net.Conn) {}))
	got := tryFrom(t.Context(), pastObservation(t, inspect.Facts{HostsBlock: topology.HostsBlock(pastEndpoint, "", nil)}),
		h, "cp1", x509.NewCertPool())
	if got.Past || len(h.Ran()) > 0 || !strings.Contains(got.Why, "closes connections") {
		t.Errorf("%+v, %q", got, h.Ran())
	}
}
