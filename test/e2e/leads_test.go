//go:build lab

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

const (
	// firstScreen is the number of lines that a terminal shows.
	firstScreen = 24
	lastWorking = "/var/lib/quorate/last-working"
)

// testDoctorLeads breaks an adopted cluster in ways that no check is written for, first without a record and then with one.
func testDoctorLeads(t *testing.T, c *cluster) {
	c.config = run(t, c.dir, "kubeconfig", "--host", "cp1", "-f", c.File).want(t, 0).out
	for _, h := range []string{"cp1", "w1"} {
		c.kubectl(t, h, "version", "--client") // installs k
		c.on(t, h, `rm -rf /run/quorate/digests`)
	}
	c.doctorOn(t, "cp1").want(t, 0).says(t, "checked without a file")
	c.doctorOn(t, "w1").want(t, 0).says(t, "the rest of the cluster was not checked")
	for _, h := range []string{"cp1", "w1"} {
		c.hasNone(t, h, `ls -d /run/quorate/digests 2>/dev/null || true`)
	}

	t.Run("first contact with an edited object", c.findsEditedObject)
	t.Run("first contact without the API", c.findsMissingVolume)
	t.Run("API server that is not ready", c.findsReplacedEncryptionKey)
	c.on(t, "cp1", `[ ! -e `+lastWorking+` ]`)

	c.edit(t, func(f *spec.Cluster) { f.Spec.Hosts[1].Labels = map[string]string{"example.org/recorded": "yes"} })
	c.apply(t).want(t, 0)
	c.doctorOn(t, "cp1").want(t, 0).says(t, "only the services", "already belongs to the quorate cluster")
	for _, h := range []string{"cp1", "w1"} {
		c.on(t, h, `cd `+lastWorking+` && [ -s state.json ] && [ -z "$(find . -perm /077)" ] && [ "$(du -sk . | cut -f 1)" -lt 1024 ] &&
	! grep -rE 'PRIVATE KEY|LS0tLS1CRUdJTi' .`)
	}

	t.Run("edited file", func(t *testing.T) {
		c.on(t, "w1", `sed -i 's/^cgroupDriver: .*/cgroupDriver: [hunch]/' /var/lib/kubelet/config.yaml; systemctl restart kubelet`)
		c.undoes(t, "w1", "lead: w1: /var/lib/kubelet/config.yaml", "+ cgroupDriver: [hunch]")
	})
	t.Run("new drop-in", func(t *testing.T) {
		c.on(t, "w1", `d=/etc/systemd/system/kubelet.service.d; mkdir -p $d
printf '%s\n' '[Service]' 'Environment=LOGIN=hush-hush' 'WorkingDirectory=/gone' >$d/90-tuning.conf
systemctl daemon-reload; systemctl restart kubelet; true`)
		c.undoes(t, "w1", "lead: w1: /etc/systemd/system/kubelet.service.d/90-tuning.conf", "CHDIR")
	})
	t.Run("missing network plugin", c.findsMissingPlugin)
	t.Run("idle kube-proxy", c.findsIdleKubeProxy)
	t.Run("slow crash loop", c.findsSlowCrashLoop)
	t.Run("disk pressure", c.reportsDiskPressure)

	run(t, c.dir, "leave", "--yes", "-f", c.File).want(t, 0)
	c.on(t, "cp1", `[ ! -e `+lastWorking+` ]`)
}

func (c *cluster) doctorOn(t *testing.T, host string) result {
	t.Helper()
	return run(t, t.TempDir(), "doctor", "--host", "root@"+c.address(t, host), "--ssh-key", c.KeyFile, "--ssh-known-hosts", c.Known)
}

// shows waits until a command exits with 1 and has all texts on its first screen, and returns that screen.
func shows(t *testing.T, command func() result, texts ...string) (screen string) {
	t.Helper()
	eventually(t, "the first screen has "+texts[0], func() error {
		r := command()
		lines := strings.Split(r.out, "\n")
		screen = strings.Join(lines[:min(len(lines), firstScreen)], "\n")
		for _, text := range texts {
			if r.code != 1 || !strings.Contains(screen, text) {
				return fmt.Errorf("exit code %d:\n%s%s", r.code, r.out, r.err)
			}
		}
		return nil
	})

	t.Log(screen)
	return screen
}

// doctorShows is like shows for the whole cluster, and also holds doctor's advice against the plan.
func (c *cluster) doctorShows(t *testing.T, texts ...string) (screen string) {
	t.Helper()
	screen = shows(t, func() result { return run(t, c.dir, "doctor", "-f", c.File) }, texts...)
	c.checkAdvice(t)
	return screen
}

func (c *cluster) findsMissingVolume(t *testing.T) {
	c.on(t, "cp1", ailmentTools+`echo '{"apiVersion":"audit.k8s.io/v1","kind":"Policy","rules":[{"level":"None"}]}' >/srv/audit.json
change $pods/kube-apiserver.yaml 's|^    - kube-apiserver|&\n    - --audit-policy-file=/srv/audit.json\n    - --audit-log-path=-|'`)

	const lead = "lead: cp1: /etc/kubernetes/manifests/kube-apiserver.yaml has no volume for /srv/audit.json"
	c.awaitScript(t, "the API server has closed its port", "cp1", `[ -z "$(ss -Hltn sport = :6443)" ]`)
	c.doctorOn(t, "cp1").want(t, 1)
	shows(t, func() result { return c.doctorOn(t, "cp1") }, lead, "error: cp1: kube-apiserver is not running")
	screen := c.doctorShows(t, lead, "from its log")
	if first, _, _ := strings.Cut(screen, "\nlead:"); strings.Contains(first, "quorate apply") {
		t.Error("doctor advises an apply, which would change nothing")
	}

	c.on(t, "cp1", ailmentTools+`back $pods/kube-apiserver.yaml`)
	c.diagnosed(t, "", "")
}

// findsReplacedEncryptionKey leaves the API server with a Secret that it cannot decrypt. It stays healthy, but does not become ready.
func (c *cluster) findsReplacedEncryptionKey(t *testing.T) {
	const (
		config   = "/etc/kubernetes/pki/encryption.yaml"
		restart  = `; kill -9 $(pidof kube-apiserver)`
		writeKey = `cat >` + config + ` <<END
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [secrets], providers: [{aesgcm: {keys: [{name: key1, secret: $(printf %032d "$1" | base64)}]}}, {identity: {}}]}]
END
:`
	)
	c.on(t, "cp1", writeKey, "1")
	c.on(t, "cp1", ailmentTools+`change $pods/kube-apiserver.yaml 's|^    - kube-apiserver|&\n    - --encryption-provider-config=`+config+`|'`)
	c.awaitScript(t, "the API server encrypts a Secret", "cp1", ailmentTools+`grep -q encryption-provider "/proc/$(pidof kube-apiserver)/cmdline" &&
	k create secret generic unreadable --from-literal=word=quorum`)

	c.on(t, "cp1", writeKey+restart, "2")
	shows(t, func() result { return c.doctorOn(t, "cp1") }, "failed to decrypt data", "lead: cp1: "+config)
	c.doctorShows(t, "failed to decrypt data", "lead: cp1: "+config)

	c.on(t, "cp1", writeKey+restart, "1")
	c.awaitScript(t, "the Secret is deleted", "cp1", ailmentTools+`k delete secret unreadable`)
	c.on(t, "cp1", ailmentTools+`back $pods/kube-apiserver.yaml`)
	c.awaitScript(t, "the API server has restarted", "cp1", `p=$(pidof kube-apiserver) && ! grep -q encryption-provider "/proc/$p/cmdline"`)
	for _, h := range []string{"cp1", "w1"} { // after so many restarts, kube-proxy's watches can back off for a minute
		c.awaitScript(t, h+" reaches the API through its Service", h, `curl -ksS -m 2 https://10.96.0.1/livez`)
	}
	c.diagnosed(t, "", "")
}

const undoAdvice = "unless that is intended, run there: "

var undoCommand = regexp.MustCompile(undoAdvice + "(.*)")

// undoes runs the command of the first lead, which must repair the cluster.
func (c *cluster) undoes(t *testing.T, host string, texts ...string) {
	texts = append(texts, undoAdvice)
	alone := shows(t, func() result { return c.doctorOn(t, host) }, texts...)
	screen := c.doctorShows(t, texts...)
	if strings.Contains(alone+screen, "hush") {
		t.Error("doctor shows a secret")
	}

	c.on(t, host, undoCommand.FindStringSubmatch(screen)[1])
	c.diagnosed(t, "", "")
}

func (c *cluster) reportsDiskPressure(t *testing.T) {
	c.on(t, "w1", `sed -i -E 's/(nodefs.available): .*/\1: 99%/' /var/lib/kubelet/config.yaml; systemctl restart kubelet`)

	c.doctorShows(t, "w1: the node has the condition DiskPressure", "% free")
	status := run(t, c.dir, "status", "-f", c.File).want(t, 1).out
	if !regexp.MustCompile(`(?m)^w1 +worker .* DiskPressure`).MatchString(status) {
		t.Errorf("status does not show the condition:\n%s", status)
	}
}

// findsEditedObject gives CoreDNS a configuration that it cannot start with.
func (c *cluster) findsEditedObject(t *testing.T) {
	const restart = "k -n kube-system delete pod -l k8s-app=kube-dns --now"
	by("cp1", `k -n kube-system get cm coredns -o yaml | grep -v resourceVersion >/root/dns
sed 's/loadbalance/loadbalancer/' /root/dns | k replace -f -; `+restart)(t, c)

	shows(t, func() result { return run(t, c.dir, "status", "-f", c.File) }, "DOWN: ", "kube-system/coredns has 0 of 2 pods ready")
	const lead = "lead: the ConfigMap kube-system/coredns was written by kubectl-replace"
	c.doctorShows(t, "loadbalancer", lead)
	shows(t, func() result { return c.doctorOn(t, "cp1") }, "loadbalancer", lead)

	by("cp1", "k replace -f /root/dns; "+restart)(t, c)
	c.diagnosed(t, "", "")
}

// findsMissingPlugin leaves a node whose services all run, and where no new pod gets a sandbox.
func (c *cluster) findsMissingPlugin(t *testing.T) {
	const plugin = "/opt/cni/bin/host-local"
	c.on(t, "w1", `mv "$1" "$1.away"`, plugin)
	by("cp1", `k -n kube-system create deployment newcomer --image=`+testImage+` --replicas=0
k -n kube-system patch deployment newcomer -p '{"spec":{"replicas":1,"template":{"spec":{"nodeName":"w1"}}}}'`)(t, c)

	shows(t, func() result { return c.doctorOn(t, "w1") }, "the sandbox of kube-system/newcomer-", "failed to find plugin")
	status := shows(t, func() result { return run(t, c.dir, "status", "-f", c.File) }, "kube-system/newcomer has 0 of 1")
	rows := regexp.MustCompile(`(?m)^(\w+) .* system pod not ready`).FindAllStringSubmatch(status, -1)
	if len(rows) != 1 || rows[0][1] != "w1" {
		t.Errorf("status does not mark just w1:\n%s", status)
	}

	t.Log("only an application needs a new pod")
	by("cp1", `k -n kube-system delete deployment newcomer --cascade=foreground
k create deployment newcomer --image=`+testImage+` --replicas=0
k patch deployment newcomer -p '{"spec":{"replicas":1,"template":{"spec":{"nodeName":"w1"}}}}'`)(t, c)
	eventually(t, "status marks w1, and exits with 0", func() error {
		r := run(t, c.dir, "status", "-f", c.File)
		if r.code != 0 || !regexp.MustCompile(`(?m)^w1 .* pod sandbox failed`).MatchString(r.out) {
			return fmt.Errorf("exit code %d:\n%s", r.code, r.out)
		}
		return nil
	})
	screen := c.doctorShows(t, "default/newcomer-")
	if n := strings.Count(screen, "failed to find plugin"); n != 1 {
		t.Errorf("doctor quotes the error %d times", n)
	}

	c.on(t, "w1", `mv "$1.away" "$1"`, plugin)
	by("cp1", "k delete deployment newcomer --cascade=foreground")(t, c)
	c.diagnosed(t, "", "")
	c.awaitHealthyHost(t, "w1")
}

// findsIdleKubeProxy takes away kube-proxy's permissions. Its pods stay ready, and the old rules keep working.
func (c *cluster) findsIdleKubeProxy(t *testing.T) {
	const restart = "k -n kube-system delete pod -l k8s-app=kube-proxy --now"
	const subject = `k patch clusterrolebinding kubeadm:node-proxier --type json -p '[{"op":"replace","path":"/subjects/0/name","value":"%s"}]'; `
	by("cp1", fmt.Sprintf(subject, "kube-prox")+restart)(t, c)

	const problem = "since it started" // it has opened no port or, before 1.34, written no rules
	shows(t, func() result { return run(t, c.dir, "status", "-f", c.File) }, problem)
	c.doctorShows(t, problem, "forbidden", "kubeadm:node-proxier")

	by("cp1", fmt.Sprintf(subject, "kube-proxy")+restart)(t, c)
	c.diagnosed(t, "", "")
}

// findsDeletedUnit needs a record on the host, and puts the unit back by the command in doctor's lead.
func (c *cluster) findsDeletedUnit(t *testing.T, host, unit string) {
	file := "/etc/systemd/system/" + unit + ".service"
	c.on(t, host, `systemctl stop "$2"; rm "$1"; systemctl daemon-reload`, file, unit)

	screen := c.doctorShows(t, unit+".service does not exist", "lead: "+host+": "+file+" is gone", undoAdvice)
	c.on(t, host, undoCommand.FindStringSubmatch(screen)[1])
	c.awaitHealthyHost(t, host)
}

// findsDropIn keeps a unit from starting, and diagnoses its host without a cluster file.
func (c *cluster) findsDropIn(t *testing.T, host, unit string) {
	dropIn := "/etc/systemd/system/" + unit + ".service.d/90-tuning.conf"
	const restart = `systemctl daemon-reload; systemctl reset-failed "$2"; systemctl restart "$2"`
	c.doctorOn(t, host).says(t, hostIsHealthy)

	c.on(t, host, `mkdir -p "${1%/*}"; printf '%s\n' '[Service]' 'WorkingDirectory=/gone' >"$1"; `+restart+"; true", dropIn, unit)
	shows(t, func() result { return c.doctorOn(t, host) }, dropIn, "CHDIR")

	c.on(t, host, `rm "$1"; rmdir "${1%/*}"; `+restart, dropIn, unit)
	c.awaitHealthyHost(t, host)
}

// hostIsHealthy is doctor's verdict on the host itself. Its exit code may be that of the cluster, and some fixtures have no kube-proxy.
const hostIsHealthy = "No fault was found on "

func (c *cluster) awaitHealthyHost(t *testing.T, host string) {
	eventually(t, "the host is healthy again", func() error {
		if r := c.doctorOn(t, host); !strings.Contains(r.err, hostIsHealthy) {
			return fmt.Errorf("exit code %d:\n%s%s", r.code, r.out, r.err)
		}
		return nil
	})
}

// findsSlowCrashLoop gives the controller manager a setting that ends it only once it has the Lease, and asks while it waits for that.
func (c *cluster) findsSlowCrashLoop(t *testing.T) {
	const waitsForLease = `ls "$(ls -td /var/log/pods/kube-system_kube-controller-manager-* | head -n 1)"/*/[2-9].log &&
age=$(ps -o etimes= -C kube-controller-manager) && [ $age -ge 11 ] && [ $age -le 12 ]`
	c.on(t, "cp1", ailmentTools+`change $pods/kube-controller-manager.yaml 's|--cluster-cidr=.*|--cluster-cidr=127.10.0.0/16|'`)

	c.awaitScript(t, "it runs after its second restart", "cp1", waitsForLease)
	run(t, c.dir, "doctor", "-f", c.File).want(t, 1).says(t, "out the range of cluster cidr", "kube-controller-manager.yaml")

	c.on(t, "cp1", ailmentTools+`back $pods/kube-controller-manager.yaml`)
	c.diagnosed(t, "", "")
}
