package goal

import (
	"encoding/json"
	"fmt"
	"net"
	"path"
	"slices"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// keepService takes the cluster's name and the binary's path. It keeps systemd's own messages about each run out of the journal.
const keepService = `# Written by quorate; changes are overwritten.
[Unit]
Description=Renew certificates, save snapshots and defragment etcd
X-Quorate=%s
StartLimitIntervalSec=0

[Service]
Type=oneshot
ExecStart=%s keep
TimeoutStartSec=35min
Environment=GOMEMLIMIT=48MiB
SyslogLevel=notice
LogLevelMax=notice
NoNewPrivileges=yes
`

// keepTimer takes the interval between runs, in minutes.
const keepTimer = `# Written by quorate; changes are overwritten.
[Unit]
Description=Rounds of quorate keep

[Timer]
OnActiveSec=10s
OnUnitInactiveSec=%dmin
AccuracySec=5s

[Install]
WantedBy=timers.target
`

// OwnBinaries returns the names of quorate's own binaries that a cluster needs.
func OwnBinaries(file *spec.Cluster) (names []string) {
	if kind := file.Spec.LoadBalancer.Kind; kind == spec.BuiltinBalancer || kind == spec.LocalBalancer {
		names = append(names, artifact.Balancer)
	}
	if file.Spec.Keep != nil {
		names = append(names, artifact.AgentBinary)
	}
	return names
}

// AgentFiles returns the files of a host's maintenance timer, its configuration first, or nil if it has no timer.
func (g *Goal) AgentFiles(h *Host) []host.File {
	if g.File.Spec.Keep == nil || !g.hasTimer(h) {
		return nil
	}
	at, minutes := g.Layout.Own.Keep, 5
	if h.Node.ControlPlane || h.Node.Etcd {
		minutes = 1
	}
	files := []host.File{{Path: at.Config, Content: asJSON(g.On(model.HostID(h.Node.Name)).timerConfig(h)), Mode: 0o600},
		{Path: at.Service, Content: fmt.Appendf(nil, h.ownUnit(keepService), g.Want.Name, at.Binary), Mode: 0o644},
		{Path: at.Timer, Content: fmt.Appendf(nil, keepTimer, minutes), Mode: 0o644}}
	if dir := g.File.Spec.Keep.TextfileFolder; dir != "" {
		files = append(files, host.File{Path: at.Exported, Content: []byte(path.Join(dir, agent.Textfile) + "\n"), Mode: 0o600})
	}
	if h.Node.Etcd {
		files = append(files, g.Artifacts.SnapshotBucket.files(g.File.Spec.Bucket(), at.Credentials, at.CA)...)
	}
	if g.backupTo(h) != "" {
		files = append(files, g.Artifacts.BackupBucket.files(g.File.Spec.BackupBucket(), at.BackupCredentials, at.BackupCA)...)
	}
	if h.Node.ControlPlane && g.File.Spec.Backup() != nil {
		files = append(files, host.File{Path: at.ClusterFile, Content: asJSON(g.keysConfig(h)), Mode: 0o600, Secret: true})
	}
	return files
}

// ownUnit returns the unit of the timer or the recorder in the form that the host's systemd understands.
func (h *Host) ownUnit(unit string) string {
	if h.Inputs.OldHost {
		return service.OldUnit(unit)
	}
	return unit
}

// backupTo returns the location to which a host uploads complete backups, or "" if it uploads none.
func (g *Goal) backupTo(h *Host) string {
	if b := g.File.Spec.Backup(); b != nil && (h.Node.ControlPlane || h.Node.Etcd) {
		return b.Location()
	}
	return ""
}

// keysConfig includes the hosts' write-only S3 credentials, so that a restored cluster continues its backups.
func (g *Goal) keysConfig(h *Host) agent.KeysConfig {
	file, attachments := spec.Redacted(g.File), g.Attachments()
	attach := func(to *spec.S3, b BucketFiles, name string) *spec.S3 {
		for _, f := range b.files(to, name+".key", name+"-ca.crt") {
			attachments[f.Path] = f.Content
		}
		return onHost(to, name+".key", name+"-ca.crt")
	}
	keep := file.Spec.Keep
	keep.Snapshots.S3 = attach(keep.Snapshots.S3, g.Artifacts.SnapshotBucket, "snapshots-s3")
	keep.Backup.S3 = attach(keep.Backup.S3, g.Artifacts.BackupBucket, "backup-s3")
	var missing []string
	if vip := file.Spec.LoadBalancer.VIP; vip != nil && vip.PasswordFile != "" {
		missing = append(missing, "the file spec.loadBalancer.vip.passwordFile")
	}
	if g.Layout.Origins.Adopted() && !h.Node.Etcd {
		missing = append(missing, "the configuration of the dedicated etcd hosts (quorate etcd snapshot save --with-keys saves it)")
	}
	var manifests []string
	for _, v := range component.MadeByKubeadm {
		if svc := h.Services[v]; svc != nil && path.Dir(svc.Path()) == g.Layout.Kubelet.Manifests {
			manifests = append(manifests, svc.Path())
		}
	}
	return agent.KeysConfig{ClusterFile: string(marshal(file)), Attachments: attachments, Missing: missing, Manifests: manifests,
		Layout: h.Inputs.Layout, Address: h.Node.Address, SecondAddress: h.Node.SecondAddress}
}

// hasTimer reports whether the timer has anything to do on a host.
func (g *Goal) hasTimer(h *Host) bool {
	renews := slices.ContainsFunc(h.Certs, func(c pki.Cert) bool { return !c.OnlyEnd })
	return renews || h.Node.ControlPlane || h.Node.Etcd && slices.Contains(g.dedicatedMembers(), h.Node)
}

// dedicatedMembers returns the managed etcd hosts that are not control plane nodes.
func (g *Goal) dedicatedMembers() []topology.Node {
	return lists.Where(g.members, func(n topology.Node) bool {
		return !n.ControlPlane && !slices.Contains(g.Queried, model.HostID(n.Name))
	})
}

func (b BucketFiles) files(to *spec.S3, credentials, ca string) []host.File {
	if to == nil {
		return nil
	}
	files := []host.File{{Path: credentials, Content: b.Credentials, Mode: 0o600, Secret: true}}
	if to.CAFile != "" {
		files = append(files, host.File{Path: ca, Content: b.CA, Mode: 0o600})
	}
	return files
}

// onHost returns an S3 location with the paths that its files have on a host. The host gets only the selected profile.
func onHost(to *spec.S3, credentials, ca string) *spec.S3 {
	if to == nil {
		return nil
	}
	if to.CAFile == "" {
		ca = ""
	}
	return &spec.S3{URL: to.URL, Region: to.Region, CredentialsFile: credentials, CAFile: ca, Proxy: to.Proxy}
}

func asJSON(v any) []byte {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic("cannot encode strings and numbers as JSON: " + err.Error())
	}
	return text
}

// installed returns the desired state of a unit that consists of these files.
func installed(files []host.File) model.Installed {
	sums := map[string]string{}
	for _, f := range files {
		sums[f.Path] = host.Sum(f.Content)
	}
	if len(sums) == 0 {
		return model.Installed{}
	}
	return model.Installed{Digest: service.DiskDigest(sums), Valid: true}
}

func (g *Goal) timerConfig(h *Host) agent.Config {
	c := agent.Config{Cluster: g.Want.Name, Host: h.Node.Name, Binary: h.Built.Binary(artifact.AgentBinary).SHA256,
		ControlPlane: h.Node.ControlPlane,
		Server:       h.Inputs.Endpoint(), Days: g.File.Spec.PKI.CertificateDays,
		PKI: g.Layout.PKI, KubeletClient: g.Layout.Kubelet.ClientPEM, EtcdData: g.Layout.Etcd.Data, PlainEtcd: g.Layout.Etcd.Clients.Plain}
	at := g.Layout.Own.Keep
	c.Keep.TextfileFolder = g.File.Spec.Keep.TextfileFolder
	c.ApplyRenews = g.Layout.Origins.Cloned(model.APIServer) // the timer cannot tell which hand-written unit reads a certificate
	if b := g.File.Spec.Backup(); g.backupTo(h) != "" {
		c.Keep.Backup = &spec.Backup{Recipients: b.Recipients, Directory: b.Directory, S3: onHost(b.S3, at.BackupCredentials, at.BackupCA)}
		c.Keep.Snapshots.EveryHours, c.Kubernetes = g.File.Spec.Keep.Snapshots.EveryHours, g.Artifacts.Versions.Kubernetes
	}
	c.Certs = lists.Map(h.Certs, func(cert pki.Cert) agent.Cert { return g.timerCert(h, cert) })
	name := func(n topology.Node) string { return n.Name }
	member := func(n topology.Node) string {
		return net.JoinHostPort(g.Layout.Etcd.Clients.Address(n.Address), g.Layout.Etcd.ClientPort)
	}
	if c.ControlPlane {
		c.Server = net.JoinHostPort(h.Node.Address, g.Layout.APIServer.Port)
		c.Nodes = lists.Map(h.Inputs.Nodes, name)
		c.Apart = lists.Map(g.dedicatedMembers(), member)
	}
	if !h.Node.Etcd {
		return c
	}
	c.Member = member(h.Node)
	c.Keep.Snapshots, c.DefragMin = g.File.Spec.Keep.Snapshots, 1e9
	c.Keep.Snapshots.S3, c.Keep.History = onHost(g.File.Spec.Bucket(), at.Credentials, at.CA), g.File.Spec.History()
	c.Members, c.Peers = lists.Map(g.members, name), map[string]string{}
	for _, n := range g.members {
		c.Peers[n.Name] = g.Layout.Etcd.Peers.Address(n.Address)
	}
	return c
}

// timerCert describes a certificate for the maintenance timer: which service reads it, and at which address it is served.
func (g *Goal) timerCert(h *Host, cert pki.Cert) agent.Cert {
	at, c := g.Layout, agent.Cert{Name: cert.Name, Path: cert.Path, KeyPath: cert.KeyPath, Optional: cert.OnlyEnd}
	own := func(port string) string { return net.JoinHostPort(h.Node.Address, port) }
	local := func(port string) string { return net.JoinHostPort(layout.Loopback, port) }
	c.ShownAt = map[string]string{pki.APIServer: own(at.APIServer.Port), pki.KubeletServer: own(at.Kubelet.Port),
		pki.EtcdServer: own(at.Etcd.ClientPort), pki.EtcdPeer: own(at.Etcd.PeerPort),
		pki.ControllerManagerServer: local(at.ControllerManager.Port), pki.SchedulerServer: local(at.Scheduler.Port)}[cert.Name]
	for _, svc := range h.Services {
		if svc == nil {
			continue
		}
		for _, one := range svc.Copies {
			if one.From == cert.Path {
				c.Copies = append(c.Copies, one.To)
			}
		}
		if slices.Contains(svc.Once, cert.Path) {
			c.Reader, c.Restart = svc.Name, svc.RestartIfRunning()
		}
	}
	return c
}
