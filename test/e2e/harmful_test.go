//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// harmfulScript is a script that exits with 0 and breaks something.
type harmfulScript struct{ name, reboot, script, undo string }

var harmfulScripts = []harmfulScript{
	{
		// The list lacks the kubelet's port, so logs, exec and metrics fail.
		name: "firewall-forgets-kubelet", reboot: "never",
		script: `nft 'table inet baseline { chain input { type filter hook input priority 0; policy drop
iif lo accept; ct state established,related accept; ip protocol icmp accept; tcp dport { 22, 2379, 2380, 6443, 8443 } accept; }; }'`,
		undo: `nft delete table inet baseline`,
	},
	{
		// Hardening guides recommend it, and installing Docker does it. Pods no longer reach other nodes.
		name: "forwarding-dropped", reboot: "never",
		script: `iptables -P FORWARD DROP`,
		undo:   `iptables -P FORWARD ACCEPT`,
	},
	{
		// A cleanup takes the plugins for leftovers. Running pods keep their network, but no new one starts.
		name: "cni-plugins-removed", reboot: "never",
		script: `for dir in /opt/cni/bin /opt/*/cni; do [ ! -d $dir ] || mv $dir $dir.unused; done`,
		undo:   `for dir in /opt/*/*.unused; do rm -rf ${dir%.*}; mv $dir ${dir%.*}; done`,
	},
	{
		// An audit objects to files without an owner. They belong to a pod's user, which can then no longer write.
		name: "volume-given-to-root", reboot: "never",
		script: `find /srv -xdev -nouser -exec chown root: {} +`,
		undo:   `chown -R 4242 /srv/ledger`,
	},
	{
		// The typo has no effect until the next boot.
		name: "mount-option-mistyped", reboot: "always",
		script: `sed -i 's/^Options=.*/&,nosuid,nodevs/' /etc/systemd/system/srv-spool.mount`,
		undo:   `sed -i s/,nosuid,nodevs// /etc/systemd/system/srv-spool.mount; systemctl daemon-reload; systemctl start srv-spool.mount`,
	},
	{
		// Nobody has ever logged in to the account, but a service needs it to start.
		name: "service-user-deleted", reboot: "always",
		script: `userdel --force relay`,
		undo:   `useradd --system --no-user-group relay; systemctl restart log-relay`,
	},
}

// harmfulSetting is a flag, or a field of the kubelet's configuration. Its value occurs nowhere else in the cluster.
type harmfulSetting struct {
	name, component, key, value string
	original                    spec.Values
}

var harmfulSettings = []harmfulSetting{
	// It is meant to add an audience, but replaces the one that the pods' tokens have.
	{"audience-replaced", "kube-apiserver", "api-audiences", "vault.example.com", spec.Values{}},
	// It is meant to disable one controller, but without "*" it enables none.
	{"controllers-without-star", "kube-controller-manager", "controllers", "-cronjob-controller",
		spec.Values{"*,bootstrapsigner,tokencleaner"}},
	// It comes from the settings of a second scheduler. Its namespace does not exist, so this one can never lead.
	{"scheduler-lease-moved", "kube-scheduler", "leader-elect-resource-namespace", "batch-scheduler", spec.Values{}},
	// No Service has the mistyped address, so new pods cannot resolve names.
	{"cluster-dns-mistyped", "kubelet", "clusterDNS", "10.96.0.100", spec.Values{"10.96.0.10"}},
}

// ledgerDeployment has a pod on each control plane node, which exits if it cannot write to its directory there.
const ledgerDeployment = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: ledger}
spec:
  replicas: 3
  strategy: {type: Recreate}
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 4242}
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: ledger}}}
      volumes: [{name: state, hostPath: {path: /srv/ledger, type: Directory}}]
      containers:
      - name: ledger
        image: ` + testImage + `
        imagePullPolicy: Never
        args: [count, /state/log]
        volumeMounts: [{name: state, mountPath: /state}]
        startupProbe: {exec: {command: [/quorate-test, sleep, 1s]}, periodSeconds: 2, timeoutSeconds: 10}
`

// furnishHost prepares a host for ledgerDeployment, and gives it a mount and a service that Kubernetes knows nothing about.
const furnishHost = `set -e
PATH=$PATH:/opt/quorate/bin
ctr -n k8s.io images import --local "$1"
install -d -o 4242 /srv/ledger

useradd --system --no-user-group relay
cd /etc/systemd/system
printf '%s\n' '[Mount]' What=tmpfs Where=/srv/spool Type=tmpfs Options=size=1m '[Install]' WantedBy=multi-user.target >srv-spool.mount
printf '%s\n' '[Service]' User=relay 'ExecStart=/usr/bin/socat -u TCP-LISTEN:5140,bind=127.0.0.1,reuseaddr,fork STDOUT' \
	'[Install]' WantedBy=multi-user.target >log-relay.service
systemctl enable --now srv-spool.mount log-relay.service`

const (
	harmedMarker = "/root/harmed" // exists on the hosts that a change has reached
	briefChecks  = "--ready-timeout=30s"
)

// testHarmfulChanges makes ten mistakes that were chosen for their realism. Each must be refused, or stop at the first host.
func testHarmfulChanges(t *testing.T, c *cluster) {
	for _, h := range c.controlPlanes() {
		c.on(t, h, furnishHost, images)
	}
	c.create(t, "cp1", ledgerDeployment)
	c.awaitUnharmed(t)

	// Stopping a harmful change proves nothing if a harmless one is stopped too.
	t.Run("harmless", func(t *testing.T) {
		defer c.abandonRoll(t)
		c.apply(t, briefChecks).want(t, 0)
		c.rollTwo(t, "true", "never").want(t, 0)
	})

	for _, harm := range harmfulScripts {
		t.Run(harm.name, func(t *testing.T) { harm.try(t, c) })
		c.awaitUnharmed(t)
	}
	for _, harm := range harmfulSettings {
		t.Run(harm.name, func(t *testing.T) { harm.try(t, c) })
		c.awaitUnharmed(t)
	}
}

// rollTwo runs a script on a node that kubeadm made, and on one that quorate added.
func (c *cluster) rollTwo(t *testing.T, script, reboot string, flags ...string) result {
	t.Helper()
	args := []string{"cp1", "cp2", "--command", script, "--reboot", reboot, briefChecks, "--boot-timeout=90s"}
	return c.roll(t, append(args, flags...)...)
}

func (c *cluster) abandonRoll(t *testing.T) {
	c.roll(t, "--abandon") // there may be none
	c.awaitKubectl(t, "the nodes are uncordoned", "cp3", "uncordon", "cp1", "cp2")
}

func (s harmfulScript) try(t *testing.T, c *cluster) {
	eventually(t, "a harmless roll could begin", func() error { return c.rollTwo(t, "true", s.reboot, "--dry-run").exited(2) })

	r := c.rollTwo(t, "set -e\n"+countRun+s.script+"\ntouch "+harmedMarker, s.reboot)
	for _, h := range c.controlPlanes() {
		c.awaitScript(t, h+" is up", h, `systemctl is-active multi-user.target`)
	}

	harmed := c.takeMarkers(t, harmedMarker)
	if begun := c.takeMarkers(t, "/root/runs"); !slices.Equal(begun, harmed) {
		t.Errorf("the script itself failed: it began on %v, and ended on %v", begun, harmed)
	}
	r.stoppedEarly(t, harmed)

	for _, h := range harmed {
		c.on(t, h, "set -e\n"+s.undo)
	}
	c.abandonRoll(t)
}

func (s harmfulSetting) try(t *testing.T, c *cluster) {
	nodes := c.controlPlanes()
	if s.component == "kubelet" {
		nodes = c.of("")
	}

	// The hosts watch their own files, because quorate may take a setting back after it has spread.
	paths := map[string]string{}
	for _, h := range nodes {
		paths[h] = s.path(t, c, h)
		c.on(t, h, `cp -p "$1" /root/unharmed`, paths[h])
		c.on(t, h, `systemd-run -q --collect --remain-after-exit --unit=e2e-watch sh -c "$1"`,
			fmt.Sprintf(`until grep -qsF -e %s %s; do sleep 0.5; done; touch %s`, s.value, paths[h], harmedMarker))
	}

	before := file(t, c.File)
	s.set(t, c, spec.Values{s.value})
	r := c.apply(t, briefChecks)
	for _, h := range nodes {
		c.on(t, h, `sleep 0.5; systemctl stop e2e-watch`)
	}
	r.stoppedEarly(t, c.takeMarkers(t, harmedMarker))

	for _, h := range nodes {
		s.restoreByHand(t, c, h, paths[h])
	}
	testenv.WriteFile(t, c.File, before, 0o644)
	s.restoreInCluster(t, c)
}

// path returns the file on a host that the setting goes into.
func (s harmfulSetting) path(t *testing.T, c *cluster, host string) string {
	if s.component == "kubelet" {
		return c.on(t, host, `ps -ww -o args= -C kubelet | grep -oP -m 1 -e '--config[= ]\K\S+'`)
	}
	return "/etc/kubernetes/manifests/" + s.component + ".yaml"
}

func (s harmfulSetting) set(t *testing.T, c *cluster, values spec.Values) {
	c.edit(t, func(f *spec.Cluster) {
		if s.component == "kubelet" {
			f.Spec.KubeletConfiguration[s.key] = []any{values[0]}
			return
		}

		if f.Spec.Components == nil {
			f.Spec.Components = map[string]spec.Component{}
		}
		f.Spec.Components[s.component] = spec.Component{ExtraArgs: map[string]spec.Values{s.key: values}}
	})
}

// runsWithout succeeds if the process $1 runs, and its arguments do not contain $2.
const runsWithout = `pid=$(pidof -s "$1") && ps -ww -o args= "$pid" | grep -vF -e "$2"`

func (s harmfulSetting) restoreByHand(t *testing.T, c *cluster, host, path string) {
	if !strings.Contains(c.on(t, host, `cat "$1"`, path), s.value) {
		return
	}

	c.on(t, host, `mv /root/unharmed "$1"`, path)
	if s.component == "kubelet" {
		c.on(t, host, `systemctl restart kubelet`)
	}
	c.awaitScript(t, s.component+" runs as before on "+host, host, runsWithout, s.component, s.value)
}

// restoreInCluster takes the setting out of kubeadm's ConfigMaps, where deleting it from the cluster file would leave it.
func (s harmfulSetting) restoreInCluster(t *testing.T, c *cluster) {
	var stored string
	eventually(t, "the API responds", func() (err error) {
		stored, err = c.tryKubectl(t, "cp3", "-n", "kube-system", "get", "configmaps", "kubeadm-config", "kubelet-config", "-o", "yaml")
		return err
	})
	if strings.Contains(stored, s.value) {
		s.set(t, c, s.original)
	}

	eventually(t, "the corrected file is applied", func() error { return c.apply(t, briefChecks, "--accept-loss=all").exited(0) })
}

// takeMarkers removes a file from all hosts, and returns those that had it.
func (c *cluster) takeMarkers(t *testing.T, path string) []string {
	return lists.Where(c.of(""), func(h string) bool { return c.on(t, h, `rm -fv "$1"`, path) != "" })
}

// awaitUnharmed waits until the cluster replaces pods, runs its workloads and matches its file.
func (c *cluster) awaitUnharmed(t *testing.T) {
	t.Helper()
	c.nodesReady(t, "cp3", c.of("")...)

	c.awaitKubectl(t, "the workload is restarted", "cp3", "rollout", "restart", "deployment/ledger")
	for _, namespace := range []string{"default", "kube-system"} {
		c.awaitKubectl(t, "the Deployments in "+namespace+" are ready", "cp3", "-n", namespace, "rollout", "status", "deployment")
	}

	c.settles(t)
}

// stoppedEarly requires that quorate refused a change, or failed after it had changed one host at most.
func (r result) stoppedEarly(t *testing.T, harmed []string) {
	t.Helper()
	lastLines := func(text string) string {
		lines := strings.Split(strings.TrimSpace(text), "\n")
		return strings.Join(lines[max(0, len(lines)-10):], "\n")
	}
	t.Logf("exit %d; changed hosts: %v\n%s\n%s", r.code, harmed, lastLines(r.out), lastLines(r.err))

	if !slices.Contains([]int{1, 2, 3}, r.code) || len(harmed) > 1 {
		t.Errorf("the change was neither refused nor stopped at the first host: exit %d after changing %v", r.code, harmed)
	}
}

// exited is like want, but returns an error.
func (r result) exited(code int) error {
	if r.code != code {
		return fmt.Errorf("%s, want %d\n%s\n%s", r, code, r.out, r.err)
	}
	return nil
}
