package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

const fourHosts = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.prod.internal:8443
  loadBalancer: {kind: nginx}
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: cp2, address: 192.0.2.12, roles: [control-plane]}
    - {name: cp3, address: 192.0.2.13, roles: [control-plane]}
    - {name: w1, address: 192.0.2.21, roles: [worker]}
`

// concluded matches the conclusions that must not be drawn about hosts that could not be queried.
var concluded = regexp.MustCompile(`(?i)has no quorum|lost (its )?quorum|\bdown\b|(is|are|was|were) (lost|dead)|` +
	`no (API server|etcd member) responds|cannot reach any? API server|etcd (recover|restore)\b|out of the file|` +
	`remove (it|them) from the file|quorate forget|bring .* with its disk|no control plane (node )?among`)

// Whatever keeps quorate from querying a host, every command reports that and concludes nothing from it: a missing key is not a lost
// cluster. In each case, the hosts that cannot be queried may form a healthy control plane.
func TestNotQueriedIsNotDown(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	testenv.WriteFile(t, "cluster.yaml", fourHosts, 0o600)
	original := connect
	t.Cleanup(func() { connect = original })
	faults := map[string]error{
		"no connection": fmt.Errorf("connect: %w: check its address", host.ErrUnreachable),
		"no login":      errors.New("no key to log in with: set ssh.keyFile"),
		"timeout":       fmt.Errorf("open session: %w", context.DeadlineExceeded),
		"slow sudo":     host.ErrSlowSudo,
	}
	responding := map[string]map[string]hosttest.Handler{
		"no host":          {},
		"only the worker":  {"w1": observetest.Answers()},
		"a stopped member": {"cp3": observetest.Answers("bootstrapped", "yes\n", "data", "yes\n")},
	}
	for faultName, fault := range faults {
		for name, probes := range responding {
			t.Run(faultName+"/"+name, func(t *testing.T) {
				connect = func(c host.Config) host.Host {
					h := hosttest.New(c.Name)
					if probe := probes[c.Name]; probe != nil {
						h.Handle(probe, "sh")
					} else {
						h.Down(host.Errorf(c.Name, "%w", fault))
					}
					return h
				}
				checkConclusions(t, fault.Error(), slices.Collect(maps.Keys(probes)))
			})
		}
	}
}

// checkConclusions runs the commands that observe the cluster. cause is why only the given hosts can be queried.
func checkConclusions(t *testing.T, cause string, queried []string) {
	pattern := `responds among those that could be queried`
	for _, name := range queried {
		pattern += `|DOWN: ` + name + `:|\n` + name + ` +DOWN`
	}
	observed := regexp.MustCompile(pattern)
	for _, command := range []string{"status", "plan", "apply --yes", "adopt --host 192.0.2.11", "kubeconfig", "token create",
		"doctor", "doctor hosts", "doctor refs", "doctor cis", "etcd status", "etcd members", "etcd alarm list", "etcd defrag",
		"etcd snapshot list", "etcd snapshot save", "etcd recover"} {
		var out strings.Builder
		code := Main(strings.Fields(command), strings.NewReader(""), &out, &out)
		text := out.String()
		if code == 0 || !strings.Contains(text, cause) {
			t.Errorf("%s exits with %d; want a failure that names the cause:\n%s", command, code, text)
		}
		if claim := concluded.FindString(observed.ReplaceAllString(text, "")); claim != "" {
			t.Errorf("%s concludes %q:\n%s", command, claim, text)
		}
		if lines := strings.Split(text, "\n"); command == "status" && len(queried) == 0 &&
			(len(lines) < 2 || !strings.Contains(lines[1], cause) || strings.Count(text, cause) != 1) {
			t.Errorf("status does not name the cause once and first:\n%s", text)
		}
	}
}

// source is this package's directory, for tests that change the working directory.
var source = func() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	return dir
}()
