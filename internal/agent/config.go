package agent

import (
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
)

// Config is the configuration that apply writes for one host's maintenance timer.
type Config struct {
	Cluster      string    `json:"cluster"`
	Host         string    `json:"host"`
	Binary       string    `json:"program"` // the SHA-256 of the quorate binary that it was written for
	ControlPlane bool      `json:"controlPlane"`
	Server       string    `json:"server"` // the API address for this host, as host:port
	Days         int       `json:"days"`   // the lifetime of issued certificates
	Certs        []Cert    `json:"certificates"`
	Keep         spec.Keep `json:"keep"`
	// ApplyRenews is true if only apply renews certificates, and the timer just monitors them.
	ApplyRenews bool `json:"applyRenews,omitempty"`
	// PlainEtcd is true if etcd serves its clients without TLS.
	PlainEtcd bool `json:"plainEtcd,omitempty"`
	// Kubernetes is the cluster's version, which is recorded in backups.
	Kubernetes string `json:"kubernetes,omitempty"`

	// The paths that this cluster uses.
	PKI           layout.PKI `json:"pki"`
	KubeletClient string     `json:"kubeletClient"`
	EtcdData      string     `json:"etcdData"`
	// Set on control plane nodes:
	Nodes []string `json:"nodes,omitempty"` // the nodes in the cluster file
	Apart []string `json:"apart,omitempty"` // the etcd members on other hosts than control plane nodes, as host:port
	// Set on etcd hosts:
	Member    string            `json:"member,omitempty"`          // the local member, as host:port
	Members   []string          `json:"members,omitempty"`         // the etcd hosts in the cluster file
	Peers     map[string]string `json:"peers,omitempty"`           // the peer address of each of those hosts
	DefragMin int64             `json:"defragFreeBytes,omitempty"` // the least free space that is worth a defragmentation
}

// Cert is a leaf certificate on the host.
type Cert struct {
	Name     string   `json:"name"`
	Path     string   `json:"path"`
	KeyPath  string   `json:"keyPath"`            // equal to Path for a kubeconfig
	Optional bool     `json:"optional,omitempty"` // it may exist only on another host
	Copies   []string `json:"copies,omitempty"`   // the copies that services read instead
	ShownAt  string   `json:"shownAt,omitempty"`  // the host:port of a server that presents it
	Reader   string   `json:"reader,omitempty"`   // the component that loads it only at startup
	Restart  string   `json:"restart,omitempty"`  // a shell script that restarts Reader if it is running
}

// Report holds the problems found by a host's last timer run, and the most recent actions.
type Report struct {
	At       time.Time `json:"at"`
	Problems []string  `json:"problems"`
	Did      []Action  `json:"did"`
	Snapshot Snapshot  `json:"snapshot,omitzero"` // the newest verified snapshot in the host's directory
	Sent     Snapshot  `json:"sent,omitzero"`     // the newest snapshot uploaded to S3; Path is a URL
	Backup   Uploaded  `json:"backup,omitzero"`
	// Resumed is the last run whose time was more than a day from that of the run before: the host was off, or its clock was set.
	Resumed time.Time `json:"resumed,omitzero"`
	// BackupProblems is nil in the report of an older timer, so read it with BackupFailures.
	BackupProblems []string `json:"backupProblems,omitzero"`
}

// Uploaded describes what one host has contributed to the complete backups in a location.
type Uploaded struct {
	Location string    `json:"location"`
	Snapshot time.Time `json:"snapshot,omitzero"` // when the newest snapshot that it has uploaded was taken
	Keys     time.Time `json:"keys,omitzero"`     // when it last uploaded the keys
	Missing  []string  `json:"missing,omitempty"` // what a restore needs and backups cannot hold
	Storage  string    `json:"storage,omitempty"` // the ID of the storage behind a directory
	// OnRootFS means that the location is a directory on the host's root file system.
	OnRootFS bool `json:"onRootFileSystem,omitempty"`
}

// RootFSWarning is the message for OnRootFS.
func (u Uploaded) RootFSWarning() string {
	return "the backup directory " + u.Location + " is on the host's root file system, so its backups are lost with the host unless " +
		"something copies them; mount shared storage there"
}

// KeysConfig is what a control plane node needs to know to back up the cluster's keys and configuration.
type KeysConfig struct {
	ClusterFile   string            `json:"clusterFile"`
	Attachments   map[string][]byte `json:"attachments,omitempty"` // the files that it refers to, by relative path
	Missing       []string          `json:"missing,omitempty"`     // what else a restore needs
	Manifests     []string          `json:"manifests,omitempty"`   // of the control plane's static pods on this host
	Layout        layout.Layout     `json:"layout"`
	Address       string            `json:"address"`
	SecondAddress string            `json:"secondAddress,omitempty"`
}

// Action is a change that the timer made.
type Action struct {
	At   time.Time `json:"at"`
	What string    `json:"what"`
}

// Snapshot is a verified etcd snapshot.
type Snapshot struct {
	Path string    `json:"path"`
	At   time.Time `json:"at"`
}
