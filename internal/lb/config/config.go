package config

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"quorate.dev/quorate/internal/util/lists"
)

// Kinds of checks.
const (
	// KindReadyz checks a Kubernetes API server with GET /readyz over TLS.
	KindReadyz = "readyz"
	// KindEtcd calls etcd's Maintenance.Status over gRPC.
	KindEtcd = "etcd"
)

// File is the whole configuration of one process.
type File struct {
	// Stamp is an opaque value from the file's author, which /healthz echoes.
	Stamp string `yaml:"stamp,omitempty"`
	Admin Admin  `yaml:"admin,omitempty"`
	// Drain is how long a replaced process or a removed backend may keep its sessions. Default 1h.
	Drain Duration `yaml:"drain,omitempty"`
	Ways  []Way    `yaml:"ways"`
	// VIPs are virtual IPs, which VRRP assigns to one of several hosts.
	VIPs []VIP `yaml:"vips,omitempty"`
}

// Admin serves /healthz, /metrics and the statistics page.
type Admin struct {
	// Listen is an address and port, or "off"; default 127.0.0.1:9440. Any address other than loopback needs a login and TLS.
	Listen      string `yaml:"listen,omitempty"`
	User        string `yaml:"user,omitempty"`
	Password    string `yaml:"passwordFile,omitempty"` // path, mode 0600
	Certificate string `yaml:"certificate,omitempty"`  // path, PEM
	Key         string `yaml:"key,omitempty"`          // path, PEM
	// Textfile is the path of a metrics file that another process writes. /metrics includes it.
	Textfile string `yaml:"textfile,omitempty"`
}

// Way is a set of listeners, and the backends to which they route.
type Way struct {
	Name   string   `yaml:"name"`   // lower case letters, digits and "-"
	Listen []string `yaml:"listen"` // IP and port; ":6443" for every address
	// Nodes is how many balancers check the same backends. The interval between
	// two checks of a backend is max(250 ms, nodes × 5 ms). Default 1.
	Nodes          int       `yaml:"nodes,omitempty"`
	MaxConnections int       `yaml:"maxConnections,omitempty"` // default 20000
	ProxyProtocol  bool      `yaml:"proxyProtocol,omitempty"`  // send a version 2 header
	SlowStart      Duration  `yaml:"slowStart,omitempty"`      // default 10s
	Check          Check     `yaml:"check"`
	Backends       []Backend `yaml:"backends"`
	// Service is the IP and port of a Kubernetes Service whose endpoints are these backends. quorate-lb -failover keeps this host's
	// connections to it away from backends that are out of rotation.
	Service string `yaml:"service,omitempty"`
}

// ServiceWay returns the way that names a Service. At most one does.
func (f File) ServiceWay() (Way, bool) {
	return lists.Find(f.Ways, func(w Way) bool { return w.Service != "" })
}

// Check configures the health checks of a way.
type Check struct {
	Kind        string `yaml:"kind"`                  // readyz or etcd
	CA          string `yaml:"ca"`                    // path, PEM
	Certificate string `yaml:"certificate,omitempty"` // path, PEM; needed for etcd
	Key         string `yaml:"key,omitempty"`         // path, PEM
	// ServerName is the name to verify in the backends' certificates; default: the host part of each backend's address.
	ServerName string   `yaml:"serverName,omitempty"`
	Timeout    Duration `yaml:"timeout,omitempty"` // default 500ms
	// Grace is how long sessions stay on a backend that responds but is not ready. Default 3s, for etcd 1s.
	Grace Duration `yaml:"grace,omitempty"`
	// CutOff replaces Grace for an API server that has lost only etcd while all others have it. It should be at least the API
	// servers' --etcd-readycheck-timeout. Default 2s.
	CutOff Duration `yaml:"cutOff,omitempty"`
	// ResetDelay is the least time for which a backend that has stopped responding retains its connections.
	ResetDelay Duration `yaml:"resetDelay,omitempty"`
	// UnauthorizedIsReady treats 401 and 403 from /readyz as ready, for clusters that refuse anonymous requests.
	UnauthorizedIsReady bool `yaml:"unauthorizedIsReady,omitempty"`
	// ClusterID is the etcd cluster ID, in hexadecimal as etcdctl prints it. Members of another cluster are never used.
	ClusterID string `yaml:"clusterID,omitempty"`
}

// Backend is one server.
type Backend struct {
	Name    string `yaml:"name"`
	Address string `yaml:"address"` // IP and port
	// Preferred backends get all connections while one of them is ready.
	Preferred bool `yaml:"preferred,omitempty"`
	// Leaving backends get no new connections while another backend is ready,
	// and their sessions are closed a few at a time.
	Leaving bool `yaml:"leaving,omitempty"`
	// Member is etcd's member ID in hexadecimal; "" accepts any voter.
	Member string `yaml:"member,omitempty"`
	// Witness is the IP and port of the quorate-lb through which this API server reaches etcd. It reports the loss of etcd seconds
	// before the API server does.
	Witness string `yaml:"witness,omitempty"`
}

// Bounds of the time between two checks of one backend.
const (
	MinInterval     = 250 * time.Millisecond
	IntervalPerNode = 5 * time.Millisecond
)

// Interval returns the time between two checks of one backend. It grows with the number of load balancers, so that an API server gets at
// most 200 checks per second.
func (w Way) Interval() time.Duration {
	return max(MinInterval, time.Duration(w.Nodes)*IntervalPerNode)
}

// Detection returns the longest time until a backend on an unreachable host is marked as down: one interval until the next check, plus
// that check's timeout. A server that hangs on a working host takes slightly longer (see package health).
func (w Way) Detection() time.Duration { return w.Interval() + w.Check.Timeout.Std() }

// WithDefaults returns f with defaults for its unset fields.
func (f File) WithDefaults() File {
	f.Admin.Listen = cmp.Or(f.Admin.Listen, "127.0.0.1:9440")
	set(&f.Drain, time.Hour)
	ways := make([]Way, len(f.Ways))
	for i, w := range f.Ways {
		w.Nodes = cmp.Or(w.Nodes, 1)
		w.MaxConnections = cmp.Or(w.MaxConnections, 20000)
		set(&w.SlowStart, 10*time.Second)
		set(&w.Check.Timeout, 500*time.Millisecond)
		grace := 3 * time.Second
		if w.Check.Kind == KindEtcd {
			grace = time.Second
		}
		set(&w.Check.Grace, grace)
		set(&w.Check.CutOff, min(2*time.Second, w.Check.Grace.Std()))
		ways[i] = w
	}
	f.Ways = ways
	var vips []VIP
	for _, v := range f.VIPs {
		vips = append(vips, v.withDefaults(ways))
	}
	f.VIPs = vips
	return f
}

func set(d *Duration, to time.Duration) {
	if *d == 0 {
		*d = Duration(to)
	}
}

// Digest returns the SHA-256 of a configuration file in hexadecimal, which quorate compares with what it rendered.
func Digest(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}
