//go:build lab

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

// keep is the environment variable that leaves the labs of failed tests running.
const keep = "QUORATE_E2E_KEEP"

// cluster is a lab, its cluster file, and the directory in which quorate runs.
type cluster struct {
	*lab.Lab
	dir    string
	config string     // an admin's kubeconfig, once there is one
	pki    pki.Shared // the keys that config was issued from
	shared string     // the API endpoint of hosts without a node-local load balancer

	inventory   *spec.Cluster // the cluster file before only was first called
	spares      []string      // hosts that only has left out
	timed       bool          // in a benchmark, durations and timeouts count
	unshareable bool          // the scenario could not leave the fixture that its row names
}

// door returns the address at which the cluster's hosts reach the API.
func (c *cluster) door() string { return cmp.Or(c.shared, "127.0.0.1:8443") }

// newCluster boots hosts that are removed when the test ends, for scenarios that need several labs.
func newCluster(t *testing.T, name string, controlPlanes, workers int, flags ...string) *cluster {
	t.Helper()
	c := boot(t, name, hosts(controlPlanes, workers, flags...).lab)
	t.Cleanup(func() { c.close(t) })
	return c
}

// boot starts a lab; args are for quorate lab up.
func boot(t *testing.T, name string, args []string) *cluster {
	t.Helper()
	fetchArtifacts(t)
	dir, err := os.MkdirTemp("", "quorate-e2e-lab-")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{dir: dir}
	inFolder(t, dir, program, append([]string{"lab", "up", labPrefix + name}, args...)...)
	if c.Lab, err = lab.Open(labPrefix + name); err != nil {
		t.Fatal(err)
	}
	if kubernetes != artifact.DefaultKubernetes {
		c.version(t, kubernetes)
	}
	return c
}

// close removes the lab. If the test has failed, it saves the logs first.
func (c *cluster) close(t *testing.T) {
	if t.Failed() {
		c.diagnose(t)
		if os.Getenv(keep) != "" {
			t.Logf("%s is left running; its cluster file is in %s", c.Name, c.dir)
			return
		}
	}
	c.remove(t)
}

func (c *cluster) remove(t *testing.T) {
	if err := errors.Join(lab.Down(context.Background(), c.Name), os.RemoveAll(c.dir)); err != nil {
		t.Error(err)
	}
}

// of returns the names of the hosts with a role, or of all hosts if role is empty. Spares are omitted.
func (c *cluster) of(role string) (names []string) {
	for _, h := range c.Hosts {
		if (role == "" || h.Role == role) && !slices.Contains(c.spares, h.Name) {
			names = append(names, h.Name)
		}
	}
	return names
}

func (c *cluster) controlPlanes() []string { return c.of(lab.RoleControlPlane) }
func (c *cluster) workers() []string       { return c.of(lab.RoleWorker) }

func (c *cluster) address(t *testing.T, host string) string {
	t.Helper()
	h, err := c.Host(host)
	if err != nil {
		t.Fatal(err)
	}
	return h.Address.String()
}

// try runs a shell script on a host through the lab, so it works without the host's network.
func (c *cluster) try(ctx context.Context, host, script string, args ...string) (string, error) {
	return c.feed(ctx, host, "", script, args...)
}

func (c *cluster) feed(ctx context.Context, host, stdin, script string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var out, errOut bytes.Buffer
	err := c.Exec(ctx, host, append([]string{"sh", "-c", script, "sh"}, args...), strings.NewReader(stdin), &out, &errOut)
	if err != nil {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(errOut.String()+out.String()))
	}
	return strings.TrimSpace(out.String()), err
}

// on is like try but fails the test on error.
func (c *cluster) on(t *testing.T, host, script string, args ...string) string {
	t.Helper()
	out, err := c.try(t.Context(), host, script, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// pipe is like on, with text on the script's stdin.
func (c *cluster) pipe(t *testing.T, host, stdin, script string, args ...string) {
	t.Helper()
	if _, err := c.feed(t.Context(), host, stdin, script, args...); err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) power(t *testing.T, host string, on bool) {
	t.Helper()
	var err error
	if on {
		err = c.PowerOn(t.Context(), host)
	} else {
		err = c.PowerOff(t.Context(), host, true)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// heal reconnects a host that was cut off.
func (c *cluster) heal(t *testing.T, host string) {
	t.Helper()
	testenv.Check(t, c.Heal(t.Context(), host))
}

// load reads the cluster file.
func (c *cluster) load(t *testing.T) *spec.Cluster {
	t.Helper()
	file, _, err := spec.Load(c.File)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// edit changes the cluster file as a user would.
func (c *cluster) edit(t *testing.T, change func(*spec.Cluster)) {
	t.Helper()
	file := c.load(t)
	change(file)
	text, err := spec.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	testenv.WriteFile(t, c.File, text, 0o644)
}

// only restricts the cluster file to the named hosts. The others become spares.
func (c *cluster) only(t *testing.T, names ...string) {
	t.Helper()
	if c.inventory == nil {
		c.inventory = c.load(t)
	}
	c.spares = nil
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts = nil
		for _, h := range c.inventory.Spec.Hosts {
			if slices.Contains(names, h.Name) {
				f.Spec.Hosts = append(f.Spec.Hosts, h)
			} else {
				c.spares = append(c.spares, h.Name)
			}
		}
	})
}

func (c *cluster) isKubeadm(t *testing.T) bool {
	return c.load(t).Spec.Kubernetes.Flavour == spec.FlavourKubeadm
}

// result is the outcome of a quorate command.
type result struct {
	argv     []string
	code     int
	out, err string
	took     time.Duration
}

// lastRun is shown when a test fails.
var lastRun result

// run runs quorate and waits for it to exit.
func run(t *testing.T, dir string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	begun := time.Now()
	err := cmd.Run()
	r := result{args, cmd.ProcessState.ExitCode(), out.String(), errOut.String(), time.Since(begun)}
	lastRun = r
	keepEvidence("quorate.log", "== %s %s\n%s%s\n", begun.UTC().Format(time.TimeOnly), r, r.out, r.err)
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("%s: %v", r, err)
	}
	t.Log(r)
	return r
}

func (r result) String() string {
	return fmt.Sprintf("quorate %s: exit %d after %.1f s", strings.Join(r.argv, " "), r.code, r.took.Seconds())
}

// want fails the test unless quorate exited with code.
func (r result) want(t *testing.T, code int) result {
	t.Helper()
	if r.code != code {
		t.Fatalf("%s, want %d\n%s\n%s", r, code, r.out, r.err)
	}
	return r
}

// says fails the test unless each text was printed.
func (r result) says(t *testing.T, texts ...string) result {
	t.Helper()
	for _, s := range texts {
		if !strings.Contains(r.out+r.err, s) {
			t.Fatalf("%s: nothing about %q\n%s\n%s", r, s, r.out, r.err)
		}
	}
	return r
}

func (c *cluster) plan(t *testing.T, args ...string) result {
	t.Helper()
	return run(t, c.dir, append([]string{"plan", "-f", filepath.Base(c.File)}, args...)...)
}

func (c *cluster) apply(t *testing.T, args ...string) result {
	t.Helper()
	return run(t, c.dir, append([]string{"apply", "--yes", "-f", filepath.Base(c.File)}, args...)...)
}

// runAdopt runs adopt on cp1.
func (c *cluster) runAdopt(t *testing.T, args ...string) result {
	t.Helper()
	return run(t, c.dir, append([]string{"adopt", "--host", "root@" + c.address(t, "cp1"), "--ssh-key", c.KeyFile,
		"--ssh-known-hosts", c.Known}, args...)...)
}

// useFile writes a cluster file, which later commands use.
func (c *cluster) useFile(t *testing.T, name, text string) {
	t.Helper()
	c.File = filepath.Join(c.dir, name)
	testenv.WriteFile(t, c.File, text, 0o644)
}

func (c *cluster) emptyPlan(t *testing.T) error {
	t.Helper()
	if r := c.plan(t); r.code != 0 || r.out != "nothing to do\n" {
		return fmt.Errorf("the plan is not empty: %s\n%s\n%s", r, r.out, r.err)
	}
	return nil
}

// nothingToDo requires an empty plan, without retrying: a command that has succeeded must leave no work behind.
func (c *cluster) nothingToDo(t *testing.T) {
	t.Helper()
	if err := c.emptyPlan(t); err != nil {
		t.Fatal(err)
	}
}

// converge applies the cluster file, and requires that this succeeds and leaves nothing to do.
func (c *cluster) converge(t *testing.T) {
	t.Helper()
	c.apply(t).want(t, 0).tookEffect(t)
	c.nothingToDo(t)
}

// tookEffect fails the test if a step never had its effect. apply retries such a step, so a wrong model would only make it slow.
func (r result) tookEffect(t *testing.T) result {
	t.Helper()
	if strings.Contains(r.out+r.err, "waiting for it to take effect") {
		t.Errorf("%s, but a step did not take effect:\n%s\n%s", r, r.out, r.err)
	}
	return r
}

// settles waits for an empty plan while a cluster recovers by itself, as after a reboot. It must not follow an apply.
func (c *cluster) settles(t *testing.T) {
	t.Helper()
	eventually(t, "the plan becomes empty", func() error { return c.emptyPlan(t) })
}
