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
	"quorate.dev/quorate/internal/util/lists"
)

// keepService takes the cluster's name and the program. systemd's own lines about each round
// stay out of the journal.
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

// keepTimer takes the minutes between two rounds.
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

// OwnBinaries are those of a cluster that come with quorate.
func OwnBinaries(file *spec.Cluster) (names []string) {
	if kind := file.Spec.LoadBalancer.Kind; kind == spec.BuiltinBalancer || kind == spec.LocalBalancer {
		names = append(names, artifact.Balancer)
	}
	if file.Spec.Keep != nil {
		names = append(names, artifact.AgentBinary)
	}
	return names
}

// AgentFiles are those of a host's timer, its configuration first; none: it has no timer.
func (g *Goal) AgentFiles(h *Host) []host.File {
	if g.File.Spec.Keep == nil || len(h.Certs) == 0 {
		return nil
	}
	at, minutes := g.Layout.Own.Keep, 5
	if h.Node.ControlPlane || h.Node.Etcd {
		minutes = 1
	}
	config, err := json.MarshalIndent(g.keepConfig(h), "", "  ")
	if err != nil {
		panic("cannot encode strings and numbers as JSON: " + err.Error())
	}
	files := []host.File{{Path: at.Config, Content: config, Mode: 0o600},
		{Path: at.Service, Content: fmt.Appendf(nil, keepService, g.Want.Name, at.Binary), Mode: 0o644},
		{Path: at.Timer, Content: fmt.Appendf(nil, keepTimer, minutes), Mode: 0o644}}
	if dir := g.File.Spec.Keep.TextfileFolder; dir != "" {
		files = append(files, host.File{Path: at.Exported, Content: []byte(path.Join(dir, agent.Textfile) + "\n"), Mode: 0o600})
	}
	if h.Node.Etcd && g.File.Spec.Bucket() != nil {
		files = append(files, host.File{Path: at.Credentials, Content: g.Artifacts.S3Credentials, Mode: 0o600, Secret: true})
	}
	return files
}

// keeper is the state of a host's timer that is wanted.
func (g *Goal) keeper(h *Host) model.Installed {
	sums := map[string]string{}
	for _, f := range g.AgentFiles(h) {
		sums[f.Path] = host.Sum(f.Content)
	}
	if len(sums) == 0 {
		return model.Installed{}
	}
	return model.Installed{Digest: service.DiskDigest(sums), Valid: true}
}

func (g *Goal) keepConfig(h *Host) agent.Config {
	c := agent.Config{Cluster: g.Want.Name, Host: h.Node.Name, Binary: h.Built.Binary(artifact.AgentBinary).SHA256,
		ControlPlane: h.Node.ControlPlane,
		Server:       h.Inputs.Endpoint(), Days: g.File.Spec.PKI.CertificateDays,
		PKI: g.Layout.PKI, KubeletClient: g.Layout.Kubelet.ClientPEM, EtcdData: g.Layout.Etcd.Data}
	c.Keep.TextfileFolder = g.File.Spec.Keep.TextfileFolder
	c.Certs = lists.Map(h.Certs, func(cert pki.Cert) agent.Cert { return g.kept(h, cert) })
	name := func(n topology.Node) string { return n.Name }
	member := func(n topology.Node) string { return net.JoinHostPort(n.Address, g.Layout.Etcd.ClientPort) }
	if c.ControlPlane {
		c.Server = net.JoinHostPort(h.Node.Address, g.Layout.APIServer.Port)
		c.Nodes = lists.Map(h.Inputs.Nodes, name)
		for _, n := range g.members {
			if !n.ControlPlane && g.File.Spec.LogsInTo(n.Name) {
				c.Apart = append(c.Apart, member(n))
			}
		}
	}
	if !h.Node.Etcd {
		return c
	}
	c.Member = member(h.Node)
	c.Keep.Snapshots, c.DefragMin = g.File.Spec.Keep.Snapshots, 1e9
	if to := g.File.Spec.Bucket(); to != nil {
		c.Keep.Snapshots.S3 = new(*to)
		c.Keep.Snapshots.S3.CredentialsFile = g.Layout.Own.Keep.Credentials
	}
	c.Members, c.Peers = lists.Map(g.members, name), map[string]string{}
	for _, n := range g.members {
		c.Peers[n.Name] = n.Address
	}
	return c
}

// kept says who reads and who shows a certificate.
func (g *Goal) kept(h *Host, cert pki.Cert) agent.Cert {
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
