//go:build lab

package e2e

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

// behindBastion is a cluster that kubeadm made on cp1 and w1, with 5,000 pods. w2 becomes the bastion.
var behindBastion = hosts(3, 2).on(upgradeFrom).then(func(t *testing.T, c *cluster) {
	c.only(t, "cp1", "w1")
	c.foreign(t, "kubeadm.sh", "cp1", "w1")
	c.hideSeed(t)
	c.adopt(t)
	_, api := c.connectEngine(t)
	createPendingPods(t, api, 5000)
})

// hideSeed moves the lab's artifacts to where quorate does not look for them, so that it has to upload everything.
func (c *cluster) hideSeed(t *testing.T) {
	for _, h := range c.Hosts {
		c.on(t, h.Name, `set -e; [ -d /opt/seed ] || { mkdir /opt/seed; mount --bind "$1" /opt/seed; mount --make-private /opt/seed; }
find /usr/bin /usr/sbin /usr/local /opt/cni -lname "$1/*" 2>/dev/null | while read -r link; do
	target=$(readlink "$link"); ln -sfn "/opt/seed${target#"$1"}" "$link"
done
mount -t tmpfs empty "$1"`, lab.SeedPath)
	}
}

// hardenForOperator takes the operator's public key and password, and the addresses from which they connect.
const hardenForOperator = `set -e; useradd -m -s /bin/bash -G sudo ops; echo "ops:$2" | chpasswd
install -d -o ops -m 700 /home/ops/.ssh; echo "$1" >/home/ops/.ssh/authorized_keys
printf 'Match Address %s\n\tAllowUsers ops\n\tMaxAuthTries 3\n' "$3" >>/etc/ssh/sshd_config
systemctl try-reload-or-restart ssh.service`

// laptopConfig knows only the bastion and the first node. It takes that node's address.
const laptopConfig = `Host bastion
	HostName ` + bastionAddress + `
Host prod-cp1
	HostName %s
	ProxyJump bastion
Host bastion prod-cp1
	User ops
	IdentityFile ~/.ssh/prod
	IdentitiesOnly yes
`

// laptop is an operator at the far end of a slow link.
type laptop struct {
	*operator
	link *slowLink
}

// openLaptop sets up an operator for whom `ssh prod-cp1` works, and adopts the cluster as the tutorial does.
func (c *cluster) openLaptop(t *testing.T) laptop {
	l := laptop{newOperator(t), c.connectSlowly(t, "w2")}
	l.namespace = l.link.namespace
	sh(t, l.home, `cp "$0" "$0-lb" .local/bin && ssh-keygen -q -t ed25519 -N '' -f .ssh/prod`, program)
	testenv.WriteFile(t, l.home+"/.ssh/config", fmt.Sprintf(laptopConfig, c.address(t, "cp1")), 0o600)

	key := strings.TrimSpace(string(testenv.ReadFile(t, l.home+"/.ssh/prod.pub")))
	for _, h := range c.Hosts {
		c.on(t, h.Name, hardenForOperator, key, sudoPassword, laptopAddress+","+c.address(t, "w2"))
	}
	sh(t, l.home, `ip netns exec "$0" ssh-keyscan -t ed25519 `+bastionAddress+` >.ssh/known_hosts`, l.namespace)

	l.reads = 35 * time.Second // longer than any inspection may take
	l.types(t, "adopt --host prod-cp1 --name prod --accept-new --report report.txt --output cluster.yaml").want(t, 0)
	l.reads = 0
	c.File = l.home + "/cluster.yaml"
	l.types(t, "plan").want(t, 0).says(t, "nothing to do")
	if l.asked != 1 {
		t.Errorf("plan has asked for sudo's password %d times", l.asked)
	}
	return l
}

// planThree edits the file as the tutorial on high availability does.
func (c *cluster) planThree(t *testing.T) {
	c.growsBehindBuiltin(t)
	c.joins(t, "cp3", spec.RoleControlPlane)
}

// planUpgrade edits the file as the tutorial on upgrades does, and returns the version of etcd.
func (c *cluster) planUpgrade(t *testing.T) (etcd string) {
	etcd = release.Newest("etcd", "3.6")
	c.version(t, upgradeTo)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Artifacts.Versions["etcd"] = etcd })
	return etcd
}

// testLaptop follows the three tutorials over a slow link. apply is killed during its uploads, and the link fails for a minute during the
// upgrade.
func testLaptop(t *testing.T, c *cluster) {
	fetchVersion(t, upgradeTo)
	c.planUpgrade(t)
	inFolder(t, c.dir, program, "artifacts", "build", "-f", c.File) // the operator starts with a copy of the store, and a new file
	l := c.openLaptop(t)

	t.Log("high availability")
	l.types(t, "status").want(t, 0)
	c.savesSnapshotsFromLaptop(t, l)
	c.planThree(t)
	l.types(t, "doctor hosts --accept-new").want(t, 0)
	l.killsApplyDuringUploads(t)
	l.types(t, "apply").want(t, 0).neverFailed(t)
	c.spares = []string{"w2"}
	for _, h := range c.Hosts {
		c.on(t, h.Name, `umount "$1"`, lab.SeedPath) // the network's owner installs from there
	}
	c.networked(t, "cp1", "cp2", "cp3", "w1")
	c.hideSeed(t)
	l.types(t, "kubeconfig --merge").want(t, 0)
	l.types(t, "status").want(t, 0).says(t, "tolerates the loss of any one host")

	t.Log("backups")
	c.backsUpFromLaptop(t, l)

	t.Log("upgrade")
	l.types(t, "doctor upgrade --to "+upgradeTo).want(t, 1).says(t, "shutdown-delay-duration")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Components = map[string]spec.Component{"kube-apiserver": {ExtraArgs: map[string]spec.Values{
			"shutdown-delay-duration": {"2s"}, "shutdown-watch-termination-grace-period": {"1s"}}}}
	})
	l.types(t, "apply").want(t, 0).neverFailed(t)
	l.types(t, "etcd snapshot save --to before-upgrade.db --with-keys").want(t, 0)
	etcd := c.planUpgrade(t)
	dropped := c.dropLinkDuringUpgrade(t, l.link)
	r := l.types(t, "apply --probe")
	select {
	case <-dropped:
	default:
		t.Fatalf("the upgrade has ended before the link came back:\n%s", r.out)
	}
	r.want(t, 0).says(t, "the connection is back")
	c.runsVersion(t, "cp1", upgradeTo)
	for _, h := range c.controlPlanes() {
		c.on(t, h, `/proc/$(pidof etcd)/exe --version | grep -F "$1"`, etcd)
	}
	l.types(t, "status").want(t, 0)
	l.types(t, "plan").want(t, 0).says(t, "nothing to do")

	for _, h := range c.of("") {
		if n := c.on(t, h, `journalctl -q -t sshd -t sshd-session | grep -c 'User root from .* not allowed' || true`); n != "0" && n != "1" {
			t.Errorf("%s has refused root %s times, which invites a ban", h, n)
		}
	}

	t.Log("a host is off")
	c.power(t, "cp1", false)
	l.types(t, "status").want(t, 1).says(t, "cp1", "unreachable")
}

// savesSnapshotsFromLaptop saves a database that is too large to stream, first with a full disk on the member's host.
func (c *cluster) savesSnapshotsFromLaptop(t *testing.T, l laptop) {
	c.on(t, "cp1", `set -e; for i in $(seq 20); do head -c 750000 /dev/urandom | base64 |
	kubectl --kubeconfig=/etc/kubernetes/admin.conf create configmap "ballast-$i" --from-file=data=/dev/stdin; done
kubectl --kubeconfig=/etc/kubernetes/admin.conf delete configmap $(seq -f ballast-%g 20)`)
	dir := layout.Systemd().Own.Snapshots

	c.on(t, "cp1", `mkdir -p "$1" && mount -t tmpfs -o size=1m full "$1"`, dir)
	l.types(t, "etcd snapshot save --to streamed.db").want(t, 0).says(t, "too little disk space", "streaming it instead")

	c.on(t, "cp1", `mount -o remount,size=4g "$1"`, dir) // this machine's own disk may be too full
	defer c.on(t, "cp1", `umount "$1"`, dir)
	r := l.types(t, "etcd snapshot save --to before-ha.db --with-keys").want(t, 0)
	r.says(t, "the snapshot is saved there first")
	if left := c.on(t, "cp1", `ls -A "$1"`, dir); left != "" || strings.Contains(r.out, "streaming it instead") {
		t.Errorf("cp1 has %q after this:\n%s", left, r.out)
	}
}

func (l laptop) killsApplyDuringUploads(t *testing.T) {
	enough := l.link.sent.Load() + 30<<20
	l.killWhen = func() bool { return l.link.sent.Load() > enough }
	l.types(t, "apply").want(t, -1)
	l.killWhen = nil
}

// neverFailed fails the test if a step had to be repeated, or a host seemed to be down.
func (r result) neverFailed(t *testing.T) {
	t.Helper()
	for _, sign := range []string{"timed out after", "stopped responding", "unreachable"} {
		if strings.Contains(r.out, sign) {
			t.Errorf("%s says %q:\n%s", r, sign, r.out)
		}
	}
}

func (c *cluster) backsUpFromLaptop(t *testing.T, l laptop) {
	b := c.startBucket(t)
	l.types(t, "backup keygen backup.key").want(t, 0)
	identities := testenv.Must(age.ParseIdentities(bytes.NewReader(testenv.ReadFile(t, l.home+"/backup.key"))))
	recipient := identities[0].(*age.X25519Identity).Recipient().String()
	testenv.WriteFile(t, l.home+"/s3-write.key", s3test.WriteOnly.Text(), 0o600)
	testenv.WriteFile(t, l.home+"/s3-read.key", s3test.ReadOnly.Text(), 0o600)
	testenv.WriteFile(t, l.home+"/ca.crt", testenv.ReadFile(t, b.dir+"/ca.crt"), 0o600)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Keep = &spec.Keep{History: &spec.History{}, Backup: &spec.Backup{Recipients: []string{recipient},
			S3: &spec.S3{URL: b.url + "/prod", CredentialsFile: "s3-write.key", CAFile: "ca.crt"}}}
	})

	l.types(t, "apply").want(t, 0).neverFailed(t)
	l.types(t, "kubeconfig --to prod.kubeconfig").want(t, 0)
	location := b.url + "/prod --s3-credentials s3-read.key --s3-ca ca.crt"
	l.types(t, "backup list "+location+" --kubeconfig prod.kubeconfig").want(t, 0)
	l.types(t, "backup verify "+location+" -i backup.key --kubeconfig prod.kubeconfig").want(t, 0)
	l.types(t, "drill restore --from "+location+" -i backup.key --kubeconfig prod.kubeconfig").want(t, 0)
}

// dropLinkDuringUpgrade takes the link down for a minute once an API server has its new manifest. The channel is closed after that.
func (c *cluster) dropLinkDuringUpgrade(t *testing.T, link *slowLink) <-chan struct{} {
	isUpgraded := func(host string) bool {
		_, err := c.try(t.Context(), host, `grep -qF ":$1" /etc/kubernetes/manifests/kube-apiserver.yaml`, upgradeTo)
		return err == nil
	}

	dropped := make(chan struct{})
	go func() {
		for !slices.ContainsFunc(c.controlPlanes(), isUpgraded) {
			if !wait.Sleep(t.Context(), 2*time.Second) {
				return
			}
		}
		link.down.Store(true)
		wait.Sleep(t.Context(), time.Minute)
		link.down.Store(false)
		close(dropped)
	}()
	return dropped
}

// testLaptopFigures compares making the cluster highly available over the link with doing it from next door.
func testLaptopFigures(t *testing.T, c *cluster) {
	l := c.openLaptop(t)
	c.planThree(t)
	l.types(t, "doctor hosts --accept-new").want(t, 0)
	files := strings.Fields(run(t, l.home, "artifacts", "build").want(t, 0).out)
	compressed := testenv.Must(strconv.ParseInt(strings.TrimSpace(sh(t, ".", `cat "$0" "$@" | zstd -1 | wc -c`, files...)), 10, 64))

	before := l.link.sent.Load()
	far := l.types(t, "apply").want(t, 0).took
	sent := l.link.sent.Load() - before
	for _, h := range c.Hosts {
		c.power(t, h.Name, false)
	}

	nearby := newCluster(t, "near", 3, 2)
	for _, step := range behindBastion.steps {
		step(t, nearby)
	}
	nearby.planThree(t)
	near := nearby.apply(t).want(t, 0).took

	// The list of artifacts may have some that this plan does not need.
	once := time.Duration(float64(min(sent, compressed)) / linkRate * float64(time.Second))
	ratio := far.Seconds() / (near + once).Seconds()
	t.Logf("far: %.0f s; near: %.0f s; sent %d MB of %d MB of compressed artifacts, which takes %.0f s; ratio %.2f",
		far.Seconds(), near.Seconds(), sent/1e6, compressed/1e6, once.Seconds(), ratio)
	if ratio > 1.3 {
		t.Error("the target is a ratio of 1.3")
	}
}
