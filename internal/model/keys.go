package model

// Keys describes which of the cluster's keys a host holds, relative to the cluster ID. It never contains
// key material.
type Keys uint8

// The states of a host's keys.
const (
	NoKeys      Keys = iota
	PublicKeys       // the CA certificate only
	SharedKeys       // all CA keys, the service account key and the encryption key, of any generation
	PartialKeys      // some of them: an interrupted copy
	OtherKeys        // another cluster's keys, or keys of unknown origin
)

func (k Keys) String() string {
	return [...]string{"none", "public", "shared", "partial", "other"}[k]
}

// Key is one of the shared keys that can be rotated.
type Key uint8

// The keys that can be replaced.
const (
	EncryptionKey Key = iota
	ServiceAccountKey
	KubernetesCA
	EtcdCA
	FrontProxyCA
	NumKeys
)

// CAKeys are the keys of the cluster's CAs.
var CAKeys = []Key{KubernetesCA, EtcdCA, FrontProxyCA}

// IsCA reports whether the key is one of CAKeys.
func (k Key) IsCA() bool { return k >= KubernetesCA }

// String returns the key's name in messages. For a key other than a CA's, that is also its name on the command line.
func (k Key) String() string {
	return [NumKeys]string{"encryption-key", "service-account-key", "Kubernetes CA", "etcd CA", "front proxy CA"}[k]
}

// Readers returns the components that must restart to load a changed key.
func (k Key) Readers() []Component {
	switch k {
	case ServiceAccountKey:
		return []Component{APIServer, ControllerManager}
	case KubernetesCA:
		return []Component{APIServer, ControllerManager, Scheduler, Kubelet, KubeProxy, HAProxy}
	case EtcdCA:
		return []Component{Etcd, APIServer}
	}
	return []Component{APIServer}
}

// Generation counts the changes to a key's file since the cluster was created. A rotation takes three.
type Generation uint16

// Generations holds the generation of each key.
type Generations [NumKeys]Generation

// Phase is the progress of a rotation.
type Phase uint8

// The phases of a rotation, in order.
const (
	OneKey     Phase = iota // no rotation is under way
	AcceptBoth              // the old key is used, a new one is accepted too
	UseNew                  // the new key is used, older ones are accepted too
	numPhases
)

// Phase returns the rotation phase of a file with this generation.
func (g Generation) Phase() Phase { return Phase(g % Generation(numPhases)) }

// Until returns the next generation that is in the given phase.
func (g Generation) Until(p Phase) Generation {
	for g++; g.Phase() != p; g++ {
	}
	return g
}

// Extended returns the generation of a CA after an extension, which does not change the phase.
func (g Generation) Extended() Generation { return g + Generation(numPhases) }

// Keyring holds further details about a host's keys. A host with PublicKeys has only the generations of the CAs.
type Keyring struct {
	Generations Generations // the generations of its key files
	LacksID     bool        // the cluster ID is not stored with the keys
}

// OlderKeys returns the running state of a component whose keys have changed since it started.
func OlderKeys() Known[string] {
	return Is(olderKeys).Because("its keys have changed since it started")
}

// HasOlderKeys reports whether the component's keys have changed since it started.
func (s ComponentState) HasOlderKeys() bool { return s.Running.Is(olderKeys) }

// HasRead reports whether a host has the latest generation of a key, and no component on it was observed
// running with an earlier one.
func (c Cluster) HasRead(h *Host, key Key) bool {
	for _, v := range key.Readers() {
		if h.Components[v].HasOlderKeys() {
			return false
		}
	}
	return h.Keyring.Generations[key] == c.Generations[key]
}

// TakeKey records that the host's files have a newer generation of a key than its running components have loaded.
func (h *Host) TakeKey(key Key, to Generation) {
	h.Keyring.Generations[key] = to
	for _, v := range key.Readers() {
		if h.Runs(v) && h.MustReread(v, to) {
			h.Components[v].Running = OlderKeys()
		}
	}
	if key == KubernetesCA {
		h.KubeVIP.Stale = h.KubeVIP.Running && h.KubeVIP.Updated
	}
}

// MustReread reports whether a reader of a key must restart for a generation. etcd need not for the switch to a new CA, unless it is
// failing: it trusts both already, and reads its own certificate at each handshake.
func (h *Host) MustReread(v Component, g Generation) bool {
	return v != Etcd || g.Phase() != UseNew || h.Etcd.Healthy.Is(false)
}

// Trusts reports whether the host's roles need the certificate of a CA.
func (h *Host) Trusts(ca Key) bool {
	return h.Roles.Has(ControlPlane) || ca == KubernetesCA && h.Roles&(Worker|LoadBalancerHost) != 0 || ca == EtcdCA && h.Roles.Has(EtcdHost)
}

// LacksCAs reports whether a host has the cluster's keys or certificates, but an earlier generation of a CA that it needs.
func (c Cluster) LacksCAs(h *Host) bool {
	for _, ca := range CAKeys {
		if h.Keyring.Generations[ca] < c.Generations[ca] && h.Trusts(ca) {
			return h.Keys.Is(SharedKeys) || h.Keys.Is(PublicKeys)
		}
	}
	return false
}

// ReplacedCerts returns the state of a host's certificates when a CA that no longer signs has issued some of them.
func ReplacedCerts(digest string) Known[Installed] {
	return Is(Installed{Digest: digest + " replaced"}).Because("their CA is being replaced")
}

// ExpiredCA describes a CA of the cluster that has expired. The zero value is none.
type ExpiredCA struct {
	Essential bool   // no component can start without it
	Why       string // which one, since when, and what to do
	// StillLoaded means that etcd's CA has been extended, but a component still runs with its expired certificate.
	StillLoaded bool
}

// MissingKeys describes CA keys that no reachable control plane node has. The zero value is none.
type MissingKeys struct {
	CA  bool    // the key of the Kubernetes CA is among them
	Why Problem // their paths, and what to do
}
