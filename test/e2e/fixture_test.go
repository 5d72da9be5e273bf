//go:build lab

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// fixture describes the hosts that a scenario needs and what is on them. Neighboring scenarios share a cluster when one
// leaves the very fixture that the next needs.
type fixture struct {
	lab     []string // arguments of quorate lab up
	steps   []func(*testing.T, *cluster)
	tidy    func(*testing.T, *cluster) // removes what the previous scenario left on a shared cluster
	version string                     // of Kubernetes, in place of the suite's
	store   string                     // names a separate artifact store, to keep unusual versions away from other scenarios
	machine *requirement
}

// The fixtures that more than one scenario needs.
var (
	// One lab goes through the life of a systemd cluster. Hosts that are not in the cluster file are spares.
	bare       = hosts(4, 2)
	outdated   = bare.then(beforeUpgrade).created("cp1", "cp2", "cp3", "w1", "w2")
	twoWorkers = bare.created("cp1", "cp2", "cp3", "w1", "w2")
	threeNodes = bare.created("cp1", "cp2", "cp3", "w1")
	replaced   = bare.created("cp2", "cp3", "cp4", "w1")

	// kubeadm made cp1 and w1; cp2 is a spare.
	byKubeadm = hosts(2, 1).then(func(t *testing.T, c *cluster) {
		c.only(t, "cp1", "w1")
		c.foreign(t, "kubeadm.sh", "cp1", "w1")
	})
	adoptedKubeadm = byKubeadm.then(func(t *testing.T, c *cluster) { c.adopt(t) })

	createdPair     = hosts(1, 1).created()
	createdKubeadm  = hosts(3, 1).kubeadm().created()
	outdatedKubeadm = hosts(3, 2).kubeadm().then(beforeUpgrade).created()
	outdatedSingle  = hosts(1, 1).kubeadm().then(beforeUpgrade).created()
	drillable       = hosts(3, 2).then(forDrills).created()
	movable         = hosts(3, 2).then(withVIPAndTunnel).created()
	ipv6            = hosts(3, 2, "--ip", "6")
	routed          = hosts(1, 2, "--ip", "dual", "--load-balancers", "1")
	procedureLab    = hosts(3, 3, "--load-balancers", "2", "--etcd", "1")

	nginxTwoWorkers = bare.nginx().created("cp1", "cp2", "cp3", "w1", "w2")
	nginxThreeNodes = bare.nginx().created("cp1", "cp2", "cp3", "w1")
	nginxReplaced   = bare.nginx().created("cp2", "cp3", "cp4", "w1")
)

// older is a supported version of Kubernetes that neither the quick tier nor the default uses.
const older = "v1.35.4"

// hosts returns a lab with nothing installed; flags are passed to quorate lab up.
func hosts(controlPlanes, workers int, flags ...string) *fixture {
	return &fixture{lab: append([]string{"--control-planes", fmt.Sprint(controlPlanes), "--workers", fmt.Sprint(workers)}, flags...)}
}

// then returns the fixture with one more setup step.
func (f fixture) then(step func(*testing.T, *cluster)) *fixture {
	f.steps = append(slices.Clone(f.steps), step)
	return &f
}

// created has quorate create a cluster on the named hosts, or on all of them.
func (f fixture) created(names ...string) *fixture {
	f.tidy = emptyDefaultNamespace
	return f.then(func(t *testing.T, c *cluster) {
		if len(names) > 0 {
			c.only(t, names...)
		}
		c.converge(t)
		c.admin(t)
	})
}

func (f fixture) edited(change func(*spec.Cluster)) *fixture {
	return f.then(func(t *testing.T, c *cluster) { c.edit(t, change) })
}

func (f fixture) kubeadm() *fixture {
	return f.edited(func(file *spec.Cluster) { file.Spec.Kubernetes.Flavour = spec.FlavourKubeadm })
}

func (f fixture) nginx() *fixture {
	return f.edited(func(file *spec.Cluster) { file.Spec.LoadBalancer.Kind = spec.NginxBalancer })
}

// on pins the version of Kubernetes.
func (f fixture) on(version string) *fixture {
	f.version = version
	return &f
}

// requirement is something that not every machine has.
type requirement struct {
	what    string
	present bool
	nearest string
}

// needing skips the scenario on a machine that lacks a requirement.
func (f fixture) needing(r requirement) *fixture {
	f.machine = &r
	return &f
}

// kvm and cgroupV1 take the name of the nearest scenario that runs without them.
// Some virtual machines have /dev/kvm without the processor's support, and cannot run an ordinary guest with it.
func kvm(nearest string) requirement {
	accelerated := exists("/sys/module/kvm_intel") || exists("/sys/module/kvm_amd")
	return requirement{"KVM", accelerated && exists("/dev/kvm"), nearest}
}

func cgroupV1(nearest string) requirement {
	return requirement{"cgroup v1", exists("/sys/fs/cgroup/memory"), nearest}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// impossible returns the reason why this machine cannot provide the fixture, or "".
func (f *fixture) impossible() string {
	if f == nil || f.machine == nil || f.machine.present {
		return ""
	}
	return fmt.Sprintf("this machine lacks %s; the nearest scenario that does without it is %s", f.machine.what, f.machine.nearest)
}

// isolated gives the fixture its own artifact store, and starts it at the version that is quickest to get.
func (f fixture) isolated(store string) *fixture {
	f.store = store
	return f.on(upgradeTo)
}

// beforeUpgrade selects the version from which upgrades start. It fetches it first, because compiling takes longer than apply may.
func beforeUpgrade(t *testing.T, c *cluster) {
	fetchVersion(t, upgradeFrom)
	c.version(t, upgradeFrom)
}

func emptyDefaultNamespace(t *testing.T, c *cluster) {
	c.kubectl(t, c.controlPlanes()[0], "delete", "deployments,pods,services,poddisruptionbudgets,configmaps,secrets",
		"--field-selector=metadata.name!=kubernetes,metadata.name!=kube-root-ca.crt", "--cascade=foreground")
}

// configure sets the Kubernetes version, the artifact store and the time limits for the duration of a test.
func (f *fixture) configure(t *testing.T) {
	version, limit := kubernetes, patience
	t.Cleanup(func() { kubernetes, patience = version, limit })
	if f.version != "" {
		kubernetes = f.version
	}
	if slices.Contains(f.lab, "--vm") {
		patience *= 3 // virtual machines may be emulated
	}
	if f.store == "" {
		return
	}
	patience *= 8 // a single command may compile several versions of Kubernetes
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	own := filepath.Join(cache, "quorate-"+f.store)
	t.Setenv("GOCACHE", strings.TrimSpace(sh(t, ".", "go env GOCACHE")))
	sh(t, cache, `[ -d "$0/quorate" ] || { mkdir -p "$0" && cp -al quorate "$0"; }`, own)
	t.Setenv("XDG_CACHE_HOME", own)
}
