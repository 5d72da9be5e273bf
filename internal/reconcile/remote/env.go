package remote

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/revision"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/transfer"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// Env is the environment in which a step's Do runs.
type Env struct {
	Host         host.Host // the step's host
	Goal         *goal.Goal
	Have         model.Cluster              // as observed before the stage
	Files        map[string][]byte          // the certificates on the host
	Shared       *pki.Shared                // the cluster's keys, in memory; nil before they exist
	Joined       bool                       // the kubelet has a client certificate
	KubeletCert  *x509.Certificate          // that certificate, or nil
	Trusted      map[string][]byte          // the CA certificates in the components' kubeconfigs, by path
	CrashLooping func(model.Component) bool // reports whether a service on the host is crash looping
	// KubeletEmbedded is the client certificate in the kubelet's kubeconfig, and KubeletServing the one that it has requested with
	// serverTLSBootstrap. Either may be empty.
	KubeletEmbedded, KubeletServing []byte
	// KubeletLostFiles means that the kubelet has run on the host, and that files which it needs are gone.
	KubeletLostFiles bool
	// KubeVIPToReissue is the path of a user's kubeconfig that kube-vip mounts, if its CA is being replaced.
	KubeVIPToReissue string
	// Inventories are what the services on each host use, if the cluster is adopted.
	Inventories map[model.HostID]inventory.Inventory
	// Listed are the observed etcd members, by host.
	Listed map[model.HostID]etcd.Member
	// DataOf is the ID of the etcd cluster that the host's data belongs to, and LivingEtcd that of the serving one. Each is "" if there
	// is none, or it is unknown.
	DataOf, LivingEtcd string
	// Past are the signed records of superseded etcd clusters, by ID.
	Past map[string]etcd.Superseded
	// Fence are the addresses that are fenced off from the host's etcd, by host.
	Fence map[model.HostID][]string
	// Recovery is the recovery that is requested for the host, or recorded on it.
	Recovery goal.Recovery
	// Departed returns the hosts that were removed from the file, and that the cluster still tracks.
	Departed func(context.Context, *kubeapi.Client) ([]kubeapi.Departed, error)

	// Source is where the cluster file came from.
	Source revision.Source
	// Drain holds the settings for drains.
	Drain Draining

	// At returns the host that an address or URL in an adopted configuration refers to.
	At func(address string) model.HostID
	// On returns the connection to another host, or nil if there is none.
	On func(model.HostID) host.Host
	// API returns a client for a serving API server, Etcd for a member that has quorum, and EtcdOn for the member on a given host.
	API    func(context.Context) (*kubeapi.Client, error)
	Etcd   func(context.Context) (*etcd.Client, error)
	EtcdOn func(context.Context, model.HostID) (*etcd.Client, error)
	// Depot tracks which hosts have which binaries and images. If it is nil, all are uploaded from this machine.
	Depot *transfer.Distributor
	// Say shows a note to the operator.
	Say func(format string, args ...any)
	// Progress, if not nil, reports how many bytes the step has transferred.
	Progress func(done, total int64)
	// Keep reports where a replaced file was backed up.
	Keep func(path, at string)
}

// Kept records a replaced file on a host, and where it was backed up.
type Kept struct {
	Host model.HostID `json:"host"`
	Path string       `json:"path"` // or a description of what was replaced
	At   string       `json:"at"`
}

func (k Kept) String() string {
	return fmt.Sprintf("%s: backed up the old %s to %s", k.Host, k.Path, k.At)
}

// ErrNotYet is returned by Do when it must be called again shortly. It gets the same Env again, so it must not return this for something
// that the Env lacks.
var ErrNotYet = errors.New("not yet")

// NotYetError is ErrNotYet with a reason.
type NotYetError struct{ Reason error }

// NotYet returns a NotYetError whose reason is formatted as by fmt.Errorf.
func NotYet(format string, args ...any) error { return NotYetError{fmt.Errorf(format, args...)} }

func (e NotYetError) Error() string { return fmt.Sprintf("%v: %v", ErrNotYet, e.Reason) }

// Unwrap returns ErrNotYet and the reason.
func (e NotYetError) Unwrap() []error { return []error{ErrNotYet, e.Reason} }

var ErrNoKeys = errors.New("the cluster's keys could not be read from any control plane node")

// ID returns the name of the step's host. Host must not be nil.
func (e Env) ID() model.HostID { return model.HostID(e.Host.Name()) }

// Inventory returns that of the step's host.
func (e Env) Inventory() inventory.Inventory { return e.Inventories[e.ID()] }

// Desired returns the desired state of a host.
func (e Env) Desired(id model.HostID) (*goal.Host, error) {
	h, ok := e.Goal.Hosts[id]
	if !ok {
		return nil, fmt.Errorf("%s is not in the file", id)
	}
	return h, nil
}

// IsLeaving reports whether an address belongs to a host that was removed from the file, or from the control plane.
func (e Env) IsLeaving(address string) bool {
	id := e.At(address)
	h, seen := e.Have.Hosts[id]
	return e.Goal.Departs(id, seen && !h.Unlisted) || e.Goal.Demotes(id, &h)
}

// Draining holds the operator's settings for all drains.
type Draining struct {
	Until time.Time // the deadline
	// Force deletes pods that have no controller, and proceeds after the deadline.
	Force bool
}

// ErrBlocked means that the operator must act, and retrying does not help.
var ErrBlocked = errors.New("blocked")

// Kubelet returns the paths of the kubelet on the step's host.
func (e Env) Kubelet() layout.Kubelet { return e.Inventory().Kubelet(e.Goal.Layout.Kubelet) }
