package agent

import (
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
)

// Config is what apply tells the timer of one host.
type Config struct {
	Cluster      string    `json:"cluster"`
	Host         string    `json:"host"`
	Binary       string    `json:"program"` // SHA-256 of the quorate that it was written for
	ControlPlane bool      `json:"controlPlane"`
	Server       string    `json:"server"` // where the host reaches the API, as host:port
	Days         int       `json:"days"`   // for which certificates are issued
	Certs        []Cert    `json:"certificates"`
	Keep         spec.Keep `json:"keep"`
	// ApplyRenews means that the timer only measures the certificates.
	ApplyRenews bool `json:"applyRenews,omitempty"`
	// Kubernetes is the cluster's version, which backups name.
	Kubernetes string `json:"kubernetes,omitempty"`

	// Where things lie in this cluster.
	PKI           layout.PKI `json:"pki"`
	KubeletClient string     `json:"kubeletClient"`
	EtcdData      string     `json:"etcdData"`
	// Of control planes:
	Nodes []string `json:"nodes,omitempty"` // by the file
	Apart []string `json:"apart,omitempty"` // members of etcd that are no control planes, as host:port
	// Of members of etcd:
	Member    string            `json:"member,omitempty"`          // its own, as host:port
	Members   []string          `json:"members,omitempty"`         // by the file
	Peers     map[string]string `json:"peers,omitempty"`           // the peer address of each of those hosts
	DefragMin int64             `json:"defragFreeBytes,omitempty"` // less is not worth a pause
}

// Cert is a leaf certificate of the host.
type Cert struct {
	Name     string   `json:"name"`
	Path     string   `json:"path"`
	KeyPath  string   `json:"keyPath"`            // the same as Path: that is a kubeconfig
	Optional bool     `json:"optional,omitempty"` // it may be another host's
	Copies   []string `json:"copies,omitempty"`   // that services read in its place
	ShownAt  string   `json:"shownAt,omitempty"`  // by a server at this host:port
	Reader   string   `json:"reader,omitempty"`   // the component that reads it at its start only
	Restart  string   `json:"restart,omitempty"`  // shell text that restarts that one, if it runs
}

// Report is what a host's last round has found, and the last things that were done.
type Report struct {
	At       time.Time `json:"at"`
	Problems []string  `json:"problems"`
	Did      []Action  `json:"did"`
	Snapshot Snapshot  `json:"snapshot,omitzero"` // the newest good one in the host's folder
	Sent     Snapshot  `json:"sent,omitzero"`     // the newest that it has sent; Path is a URL
	Backup   Uploaded  `json:"backup,omitzero"`
}

// Uploaded is a host's share of the complete backups in a location.
type Uploaded struct {
	Location string    `json:"location"`
	Snapshot time.Time `json:"snapshot,omitzero"` // when the newest snapshot that it has uploaded was taken
	Keys     time.Time `json:"keys,omitzero"`     // when it last uploaded the keys
	Missing  []string  `json:"missing,omitempty"` // what a restore needs and backups cannot hold
}

// KeysConfig is what a control plane node needs to know to back up the cluster's keys and configuration.
type KeysConfig struct {
	ClusterFile   string            `json:"clusterFile"`
	Attachments   map[string][]byte `json:"attachments,omitempty"` // the files that it names, by relative path
	Missing       []string          `json:"missing,omitempty"`     // what else a restore needs
	Layout        layout.Layout     `json:"layout"`
	Address       string            `json:"address"`
	SecondAddress string            `json:"secondAddress,omitempty"`
}

// Action is one change.
type Action struct {
	At   time.Time `json:"at"`
	What string    `json:"what"`
}

// Snapshot is one that was verified.
type Snapshot struct {
	Path string    `json:"path"`
	At   time.Time `json:"at"`
}
