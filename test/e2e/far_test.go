//go:build lab

package e2e

import (
	"cmp"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
)

// The versions of the longest upgrade path. The patches are ones that are quick to get, or that other tests need too.
const farthest = "v1.37.3"

var farStops = []string{"v1.31.4", "v1.32.3", upgradeFrom, upgradeTo, "v1.35.4", "v1.36.3"}

// forgotten creates a 1.30.3 cluster with plain kubeadm, and adopts it.
func (c *cluster) forgotten(t *testing.T, hosts ...string) (endpoint string) {
	defer func(was string) { kubernetes = was }(kubernetes)
	kubernetes = "v1.30.3"
	run(t, c.dir, "artifacts", "build", "--skip-metrics-server", "--kubernetes-version", kubernetes).want(t, 0)
	return c.adopted(t, "", hosts...)
}

// testFarForgotten gives such a cluster an endpoint and two more control plane nodes, and then upgrades Kubernetes by seven minor
// versions and etcd by two, in one edit. That apply is killed between two API servers. With QUORATE_E2E_FAR_TO=v1.34.3, it stops before
// Kubernetes would have to be compiled.
func testFarForgotten(t *testing.T, c *cluster) {
	newest := cmp.Or(os.Getenv("QUORATE_E2E_FAR_TO"), farthest)
	etcd, dns := release.Set(newest)["etcd"], release.Set(newest)["coredns"]
	endpoint := c.forgotten(t, "cp1", "w1", "w2")
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "Kubernetes 1.30 is no longer maintained upstream")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = endpoint, spec.LoadBalancer{Kind: spec.BuiltinBalancer}
		f.Spec.Components = map[string]spec.Component{"kube-apiserver": {ExtraArgs: map[string]spec.Values{ // as doctor upgrade advises
			"shutdown-delay-duration": {"2s"}, "shutdown-watch-termination-grace-period": {"1s"}}}}
	})
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.apply(t).want(t, 0)
	c.networked(t, c.of("")...)
	c.config = c.on(t, "cp1", `cat /etc/kubernetes/admin.conf`)
	moved := c.movable(t, "w2", "w1")

	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Kubernetes.Version, f.Spec.Upgrade.Through = newest, farStops
		if dns != release.Set(upgradeTo)["coredns"] { // that version is already in the store
			delete(f.Spec.Artifacts.Versions, "etcd")
			f.Spec.Artifacts.Versions["coredns"] = dns + "-lab"
		}
	})
	for _, h := range []string{"cp1", "w1", "w2"} { // as doctor upgrade advises for cgroup v1
		c.on(t, h, `echo 'failCgroupV1: false' >>/var/lib/kubelet/config.yaml`)
	}
	t.Log(c.plan(t).want(t, 2).says(t, "To Kubernetes v1.32.3, etcd 3.5.", "To Kubernetes "+newest+", etcd "+etcd,
		"restart kubelet (v1.30.3 to "+upgradeFrom+")").out)
	run(t, c.dir, "artifacts", "build", "-f", c.File, "--from", "v1.30.3").want(t, 0)
	begun := time.Now()
	c.begin(t).killedAfter(t, "run-kube-apiserver")
	c.plan(t).want(t, 2).says(t, "To Kubernetes v1.31.4")
	c.probed(t)
	c.measured(t, "the upgrade", time.Since(begun), 25*time.Minute)
	moved()
	c.hasVersion(t, newest)
	c.servicesWork(t)
	c.voters(t, c.controlPlanes()...)
	c.stillKubeadms(t, newest, etcd)
	c.on(t, "cp1", `kubectl -n kube-system get deployment coredns -o wide | grep "2/2.*v$1"`, dns)
}

// stillKubeadms checks that the owner's settings have survived, and that the host's own kubeadm accepts the cluster's configuration.
func (c *cluster) stillKubeadms(t *testing.T, version, etcd string) {
	t.Helper()
	c.byHand(t, "-n", "kube-system", "rollout", "status", "daemonset/kube-proxy", "--timeout=120s")
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=120s")
	c.byHand(t, "-n", "kube-system", "logs", "daemonset/kube-proxy")
	c.on(t, "cp1", `set -ex; export KUBECONFIG=/etc/kubernetes/admin.conf
[ "$(kubeadm version -o short)" = "$1" ]
[ "$(grep -c pod-infra /var/lib/kubelet/kubeadm-flags.env)" = 0 ]
grep -e --event-ttl=2h /etc/kubernetes/manifests/kube-apiserver.yaml
kubectl -n kube-system get daemonset kube-proxy -o wide | grep -F ":$1"
/proc/$(pidof etcd)/exe --version | grep -F "$2"
kubectl -n kube-system get configmap kubeadm-config -o 'jsonpath={.data.ClusterConfiguration}' >/run/config.yaml
grep event-ttl /run/config.yaml
kubeadm config validate --config /run/config.yaml
[ "$(kubeadm config images list --config /run/config.yaml | grep -cF -e "apiserver:$1" -e "etcd:$2")" = 2 ]`, version, etcd)
}

// testFarLostFlags checks that the real binaries reject every flag that is listed as removed, since such a flag blocks an upgrade.
func testFarLostFlags(t *testing.T, c *cluster) {
	store, err := artifact.OpenStore("")
	if err != nil {
		t.Fatal(err)
	}
	source, err := artifact.NewSource("auto", store, artifact.Trust{}, "")
	table, errTable := os.ReadFile("../../internal/config/release/flags.txt")
	if err = cmp.Or(err, errTable); err != nil {
		t.Fatal(err)
	}
	asked := 0
	for _, version := range slices.Concat(farStops, []string{farthest}) {
		for _, line := range regexp.MustCompile(`(?m)^(kube\S+) (\S+) `+release.Series(version)+`$`).FindAllStringSubmatch(string(table), -1) {
			v, _ := artifact.Resolve(version, nil)
			program, err := source.Fetch(t.Context(), v, runtime.GOARCH, line[1:2], func(artifact.Event) {})
			if err != nil {
				t.Fatal(err)
			}
			out, _ := exec.Command(program[0].Path, "--"+line[2]+"=x", "--help").CombinedOutput()
			if asked++; !strings.Contains(string(out), "unknown flag: --"+line[2]) {
				t.Errorf("%s %s does not call --%s unknown", line[1], version, line[2])
			}
		}
	}
	if want := strings.Count(string(table), "\nkube"); asked != want {
		t.Errorf("%d of %d flags were tried", asked, want)
	}
}

// testFarLone upgrades an adopted cluster with one control plane node by two minor versions of both Kubernetes and etcd. Settings that
// the target version lacks must be reported first, and a stopped kubelet must not block the upgrade.
func testFarLone(t *testing.T, c *cluster) {
	c.forgotten(t, "cp1", "w1")
	c.on(t, "w1", `echo KUBELET_EXTRA_ARGS=--keep-terminated-pod-volumes=false >/etc/default/kubelet
echo 'featureGates: {PodHostIPs: true}' >>/var/lib/kubelet/config.yaml; systemctl restart kubelet; sleep 3`)
	etcd := release.Newest("etcd", "3.7")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Kubernetes.Version, f.Spec.Upgrade.Through = "v1.32.3", []string{"v1.31.4"}
		f.Spec.Artifacts.Versions = map[string]string{"etcd": etcd}
	})
	c.apply(t, "--accept-outage").want(t, 3).says(t, "no flag --keep-terminated-pod-volumes", "no feature gate PodHostIPs",
		"config.yaml on w1")
	c.on(t, "w1", `rm /etc/default/kubelet; sed -i /PodHostIPs/d /var/lib/kubelet/config.yaml; systemctl restart kubelet; sleep 3`)
	run(t, c.dir, "artifacts", "build", "-f", c.File, "--from", "v1.30.3").want(t, 0)
	c.on(t, "cp1", `systemctl stop kubelet`)
	t.Log(c.apply(t, "--accept-outage").want(t, 0).says(t, "at its old version"))
	c.nothingToDo(t)
	c.stillKubeadms(t, "v1.32.3", etcd)
	c.leaves(t, "w1")
	c.apply(t).want(t, 3).says(t, "no node can run default/web-")
	c.apply(t, "--accept-outage").want(t, 0)
	c.on(t, "w1", `test ! -e /opt/quorate && kubelet --version`)
}

// testFarEtcd upgrades etcd in the systemd flavour to the newest patch and partway into the next minor version, rolls back, and then
// completes the upgrade.
func testFarEtcd(t *testing.T, c *cluster) {
	c.apply(t).want(t, 0)
	wants := func(minor string) {
		c.edit(t, func(f *spec.Cluster) {
			f.Spec.Artifacts.Versions = map[string]string{"etcd": release.Newest("etcd", minor)}
		})
	}
	wants("3.7")
	c.begin(t).killedAfter(t, "run-etcd", "run-etcd", "run-etcd", "run-etcd")
	wants("3.6")
	c.apply(t).want(t, 0).says(t, release.Newest("etcd", "3.7")+" to 3.6")
	wants("3.7")
	c.probed(t)
	c.oneEtcd(t, c.controlPlanes()...)
	run(t, c.dir, "etcd", "snapshot", "save", "-f", c.File).want(t, 0)
	wants("3.6")
	c.plan(t).want(t, 3).says(t, "once all members are upgraded")
}

// testFarNewest upgrades to 1.37, which comes with new minor versions of containerd and etcd. Both are built from modules.
func testFarNewest(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Kubernetes.Version = "v1.36.3"
		f.Spec.Artifacts.Versions = map[string]string{"coredns": "1.14.6-lab"}
	})
	c.apply(t).want(t, 0)
	c.version(t, "v1.37.3")
	t.Log(c.apply(t, "--accept-outage").want(t, 0).err)
	c.nothingToDo(t)
	c.hasVersion(t, "v1.37.3")
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "containerd 2.3.", "etcd 3.7.")
}

// testEtcdMinorExternal upgrades etcd-only members to the next minor version.
func testEtcdMinorExternal(t *testing.T, c *cluster) {
	c.apply(t).want(t, 0)
	c.upgradesEtcd(t, "etcd3")
}

// testEtcdMinorUnits does the same for hand-written units.
func testEtcdMinorUnits(t *testing.T, c *cluster) {
	t.Setenv("ETCD_VERSION", "3.6.5")
	c.foreign(t, "binary.sh", c.of("")...)
	c.adopt(t)
	c.upgradesEtcd(t, "cp3")
}

func (c *cluster) upgradesEtcd(t *testing.T, member string) {
	to := release.Newest("etcd", "3.7")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Artifacts.Versions = map[string]string{"etcd": to} })
	c.begin(t).killedAfter(t, "run-etcd")
	c.probed(t)
	c.on(t, member, `/proc/$(pidof etcd)/exe --version | grep -F "$1"`, to)
}
