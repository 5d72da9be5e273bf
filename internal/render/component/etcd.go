package component

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// EtcdConfig holds everything that an etcd member's service depends on.
type EtcdConfig struct {
	Layout    layout.Layout
	Cluster   string          // the cluster's name, and etcd's initial-cluster-token
	Self      topology.Node   // this member
	Members   []topology.Node // all members, including Self
	State     etcd.State
	Version   string            // of etcd; "": 3.6 or later
	ExtraArgs map[string]string // spec.components.etcd.extraArgs; package spec has rejected reserved flags
	Env       []string          // extra unit file lines that set the user's environment variables
}

// Etcd is the etcd member of a host.
//
// The unit is Type=notify, and etcd notifies only once it has joined a quorum (server/etcdmain: notifySystemd after ReadyNotify). Start
// it with `systemctl start --no-block`, or the first of three initial members would block while the second has not been started. For the
// same reason, no unit may be ordered After= it, and it has no start timeout: a member that waits for its peers is healthy, and killing
// one that is receiving a snapshot would only make it start over.
func Etcd(c EtcdConfig) service.Service {
	root := c.Layout
	c.Layout = root.For(model.Etcd)
	args := EtcdArgs(c)
	var reads []string
	for _, arg := range args {
		_, value, _ := strings.Cut(arg, "=")
		reads = append(reads, value)
	}
	s := service.Service{
		Name:  c.Layout.Unit(model.Etcd),
		Unit:  etcdUnit(c, args),
		Files: []service.File{{File: host.File{Path: c.Layout.Etcd.Initial, Content: []byte(EtcdInitialEnv(c)), Mode: 0o644}, Cold: true}},
		Certs: []string{pki.EtcdServer, pki.EtcdPeer},
	}
	s.OOMScore = criticalOOMScore
	s.Verify = [][]string{s.VerifyUnit()}
	return private(s, root, model.Etcd, reads...)
}

// etcdOfHost renders the member of a host, always with the initial cluster state "existing". Only the bootstrap step overrides that, in a
// file that does not survive a reboot, so that a member that has lost its data never starts a new, empty cluster.
func etcdOfHost(in Inputs) (service.Service, error) {
	kubernetes := in.Spec.Kubernetes.Version
	version := cmp.Or(in.Spec.VersionOverrides(kubernetes)["etcd"], release.Set(kubernetes)["etcd"])
	return Etcd(EtcdConfig{Layout: in.Layout, Cluster: in.Cluster, Self: in.Self, Members: in.Members,
		State: etcd.Existing, Version: version, ExtraArgs: in.extra("etcd"), Env: in.environment("etcd")}), nil
}

// EtcdInitialEnv returns the environment file that etcd reads only while its data directory is empty. It is kept up to date anyway,
// because a stale member list would mislead readers.
func EtcdInitialEnv(c EtcdConfig) string {
	return "# Read by etcd only when its data folder is empty. Written by quorate.\n" +
		"ETCD_INITIAL_CLUSTER=" + etcd.InitialCluster(c.Layout.Etcd, c.Members) + "\n" +
		"ETCD_INITIAL_CLUSTER_STATE=" + string(c.State) + "\n" +
		"ETCD_INITIAL_CLUSTER_TOKEN=" + c.Cluster + "\n"
}

// etcdUnit returns the unit file. A member without data does not start unless quorate has prepared a bootstrap: its peers would take it
// for the member that it was, although it has forgotten its votes, and a single initial member would create a second, empty cluster. The
// data directory is chowned on every start, because a recovery runs as root and may be interrupted.
func etcdUnit(c EtcdConfig, args []string) string {
	at, own, user := c.Layout.Etcd, c.Layout.Own, c.Layout.Unit(model.Etcd)
	return `[Unit]
Description=etcd member ` + c.Self.Name + ` of Kubernetes cluster ` + c.Cluster + `
Documentation=https://etcd.io/docs/
X-Quorate=` + c.Cluster + `
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=notify
EnvironmentFile=` + at.Initial + `
EnvironmentFile=-` + at.Bootstrap + `
ExecStartPre=+/bin/sh -c 'test -d ` + at.Member() + ` || test -e ` + at.Bootstrap +
		` || { echo "there is no data, and an empty member must not come back as the one it was: run quorate apply" >&2; exit 1; }'
ExecStartPre=+-/bin/sh -c '` + etcd.RaiseFence(own.Fence) + `'
ExecStartPre=+/bin/chown -R ` + user + `:` + user + ` ` + at.Data + `
ExecStart=` + strings.Join(append([]string{c.Layout.Binary("etcd")}, lists.Map(args, edit.Quote)...), " \\\n  ") + `
ExecStartPost=+/usr/bin/install -D -m 0644 /dev/null ` + own.Bootstrapped + `
ExecStartPost=+/bin/rm -f ` + at.Bootstrap + `
Restart=always
RestartSec=2
TimeoutStartSec=infinity
TimeoutStopSec=30
LimitNOFILE=65536
IOSchedulingClass=best-effort
IOSchedulingPriority=0
` + service.StateDirectory(at.Data) + `
StateDirectoryMode=0700
` + strings.Join(slices.Concat(confined, c.Env), "\n") + `

[Install]
WantedBy=multi-user.target
`
}

// EtcdArgs returns etcd's flags in a stable order: first quorate's, with any overrides by the user, then the user's other flags sorted by
// name. Feature gates are merged.
//
// These are deliberately left at their defaults: auto-compaction, because the API server compacts what it no longer needs every five
// minutes (--etcd-compaction-interval); snapshot-count; and the heartbeat interval and election timeout, whose 100 ms and 1 s suit a
// single data center. For slower links, set them in spec.components.etcd.extraArgs.
func EtcdArgs(c EtcdConfig) []string {
	self, at, keys := c.Self, c.Layout.Etcd, c.Layout.PKI
	corruption, notify := [2]string{"feature-gates", corruptionGate + "=true"}, "watch-progress-notify-interval"
	if !release.EtcdFeatureGates.In(c.Version) {
		corruption, notify = [2]string{"experimental-initial-corrupt-check", "true"}, "experimental-"+notify
	}
	own := [][2]string{
		{"name", self.Name},
		{"data-dir", at.Data},
		{"listen-client-urls", at.ClientURL(self.Address) + "," + at.ClientURL(layout.Loopback)},
		{"advertise-client-urls", at.ClientURL(self.Address)},
		{"listen-peer-urls", at.PeerURL(self.Address)},
		{"initial-advertise-peer-urls", at.PeerURL(self.Address)},
		{"listen-metrics-urls", "http://" + net.JoinHostPort(layout.Loopback, at.MetricsPort)},
		{"cert-file", keys.Leaf(pki.EtcdServer).Cert},
		{"key-file", keys.Leaf(pki.EtcdServer).Key},
		{"client-cert-auth", "true"},
		{"trusted-ca-file", keys.EtcdCA.Cert},
		{"peer-cert-file", keys.Leaf(pki.EtcdPeer).Cert},
		{"peer-key-file", keys.Leaf(pki.EtcdPeer).Key},
		{"peer-client-cert-auth", "true"},
		{"peer-trusted-ca-file", keys.EtcdCA.Cert},
		{"tls-min-version", "TLS1.2"},
		{quotaFlag, strconv.FormatInt(etcdQuota, 10)},
		{"strict-reconfig-check", "true"}, // rejects membership changes that would lose quorum
		corruption,
		{notify, "5s"}, // for consistent reads from the API server's cache, as kubeadm has it
		{"log-level", "info"},
	}
	own = lists.Where(own, func(f [2]string) bool { return release.EtcdHasFlag(c.Version, f[0]) })
	extra := maps.Clone(c.ExtraArgs)
	var out []string
	for _, f := range own {
		if v, ok := extra[f[0]]; ok {
			if f[0] == "feature-gates" && !strings.Contains(v, corruptionGate+"=") {
				v = strings.Join(append(service.Each(v), f[1]), ",")
			}
			f[1] = v
			delete(extra, f[0])
		}
		out = append(out, "--"+f[0]+"="+f[1])
	}
	for _, name := range slices.Sorted(maps.Keys(extra)) {
		for _, value := range service.Each(extra[name]) {
			out = append(out, "--"+name+"="+value)
		}
	}
	return out
}

const (
	corruptionGate = "InitialCorruptCheck"
	quotaFlag      = "quota-backend-bytes"
	etcdQuota      = 8 << 30 // the maximum that etcd recommends
	defaultQuota   = 2 << 30 // etcd's default, which kubeadm uses (server/storage/quota.go: DefaultQuotaBytes)
)

// SetsEtcdQuota reports whether the cluster file decides the quota. An adopted member otherwise keeps its own.
func SetsEtcdQuota(in Inputs) bool {
	return !in.Layout.Origins.Adopted() || in.extra("etcd")[quotaFlag] != ""
}

// EtcdQuota returns the maximum size of the database of the host's etcd member, in bytes.
func EtcdQuota(in Inputs) int64 {
	own, _ := strconv.ParseInt(in.extra("etcd")[quotaFlag], 10, 64)
	if in.Pods[model.Etcd] || in.Layout.Origins.Cloned(model.Etcd) || in.Layout.Origins.EtcdUnmanaged() { // quorate renders no unit
		return cmp.Or(own, defaultQuota)
	}
	return cmp.Or(own, etcdQuota)
}
