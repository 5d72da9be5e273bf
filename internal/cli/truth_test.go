package cli

import (
	"bufio"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/testenv"
)

const nobodyAsked = `apiVersion: quorate.dev/v1alpha1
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
var concluded = regexp.MustCompile(`(?i)has no quorum|lost (its )?quorum|is down|are down|\bDOWN\b|(server|member) (answers|responds)|` +
	`etcd recover|out of the file|remove (it|them) from the file|quorate forget|bring .* with its disk|no control plane (node )?among`)

// Whatever keeps quorate from querying a host, every command reports that and concludes nothing from it: a missing key is not a lost
// cluster. The reasons come from the source code; see internal/truth_test.go.
func TestCouldNotAskIsNotDown(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	testenv.WriteFile(t, "cluster.yaml", nobodyAsked, 0o600)
	was := connect
	t.Cleanup(func() { connect = was })
	every := []string{"status", "plan", "etcd status", "apply --yes", "doctor hosts", "adopt --host 192.0.2.11"}
	once := append([]string{"etcd members", "etcd alarm list", "etcd defrag", "etcd snapshot list", "etcd snapshot save", "doctor refs",
		"doctor cis", "kubeconfig", "token create", "etcd recover"}, every...)
	told := map[string]bool{}
	for _, f := range faults(t) {
		connect = func(c host.Config) host.Host {
			h := hosttest.New(c.Name)
			h.Down(f.of(c.Name))
			return h
		}
		commands := every
		if !told[f.kind] {
			commands, told[f.kind] = once, true
		}
		for _, command := range commands {
			var out strings.Builder
			code := Main(strings.Fields(command), strings.NewReader(""), &out, &out)
			says := out.String()
			if code == 0 || !strings.Contains(says, f.text) || concluded.MatchString(strings.ReplaceAll(says, f.text, "")) {
				t.Errorf("%s: %s: exit code %d; it says %q:\n%s", f.text, command, code, concluded.FindString(says), says)
			}
			if l := strings.Split(says, "\n"); command == "status" && (len(l) < 2 || !strings.Contains(l[1], f.text) ||
				strings.Count(says, f.text) != 1) {
				t.Errorf("%s: status does not say so once and first:\n%s", f.text, says)
			}
		}
	}
	if len(told) != 2 {
		t.Errorf("kinds of faults: %v", told)
	}
}

// fault is a reason why a host cannot be queried.
type fault struct{ kind, text string }

func (f fault) of(name string) error {
	if f.kind == "silent" {
		return host.Errorf(name, "%s%w", f.text, quiet{host.ErrUnreachable})
	}
	return host.Errorf(name, "%s", f.text)
}

// quiet is an error that adds no text to the error that wraps it.
type quiet struct{ error }

func (quiet) Error() string   { return "" }
func (q quiet) Unwrap() error { return q.error }

// faults returns the faults in testdata/faults.txt, with sample values filled in.
func faults(t *testing.T) (out []fault) {
	t.Helper()
	f, err := os.Open(filepath.Join(source, "..", "testdata", "faults.txt"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	verb := regexp.MustCompile(`%[a-z]`)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		kind, quoted, _ := strings.Cut(lines.Text(), ": ")
		if kind != "silent" && kind != "barred" {
			continue
		}
		text, err := strconv.Unquote(quoted)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, fault{kind, strings.TrimSpace(verb.ReplaceAllString(text, "x"))})
	}
	if len(out) < 20 {
		t.Fatalf("only %d faults", len(out))
	}
	return out
}

// source is this package's directory, for tests that change the working directory.
var source = func() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	return dir
}()
