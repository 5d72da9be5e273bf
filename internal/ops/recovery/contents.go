package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// contents is what a restore needs to know about a snapshot in advance.
type contents struct {
	pods      map[string]storedPod // by namespace/name
	departed  []model.HostID       // hosts that are in the snapshot but not in the file
	addresses []string             // of its etcd members and control plane nodes

	kubeadm     []byte // kubeadm's ClusterConfiguration, if it has one that is not encrypted
	encrypted   string // the key of an encrypted value, if it has any
	etcdVersion string
	mismatch    error // why the cluster's keys cannot serve it
	corrupt     bool  // it has a CORRUPT alarm

	controlPlanes []kubeapi.NodeStatus // its control plane nodes
	apiServers    []string             // the versions in the mirror pods of its API servers
	version       string               // of Kubernetes; "" if unknown
	time          time.Time            // of the last renewal of a Lease, which the controllers do every two seconds; zero if unknown
}

// readContents reads a snapshot, and verifies that the cluster file can serve it.
func readContents(file string, ob *observe.Observation) (contents, error) {
	c := contents{pods: map[string]storedPod{}}
	db, err := etcd.OpenDatabase(file)
	if err != nil {
		return c, err
	}
	defer db.Close()
	keys := files.KeyCheck{CAs: ob.Shared.CA.Known(), Encryption: encryptionOf(ob)}
	var mismatches lists.Groups[string, error] // by the key that encrypts the value
	err = db.Live("", func(kv *mvccpb.KeyValue) error {
		if err := keys.Visit(kv); err != nil {
			mismatches.Add(etcd.EncryptedWith(kv.Value), err)
		}
		key := string(kv.Key)
		if _, pod, is := strings.Cut(key, "/pods/"); is && strings.Count(key, "/pods/") == 1 && strings.Count(pod, "/") == 1 {
			c.addPod(pod, kv.Value)
		}
		switch {
		case etcd.EncryptedWith(kv.Value) != "":
			c.encrypted = key
		case strings.HasSuffix(key, kubeapi.KubeadmKey):
			c.kubeadm = kubeapi.DecodeKubeadm(kv.Value)
		case strings.Contains(key, "/leases/"):
			c.time = cmp.Or(kubeapi.RenewedAt(kv.Value), c.time)
		case strings.Contains(key, "/minions/"):
			c.addNode(kv.Value, ob.Goal.File)
		case strings.HasSuffix(key, kubeapi.KeptKey):
			return c.compare(kv.Value, ob.Goal.File)
		}
		return nil
	})
	for _, all := range mismatches.All() {
		if len(all) > 1 {
			all[0] = fmt.Errorf("%w (objects with that key: %d)", all[0], len(all))
		}
		c.mismatch = errors.Join(c.mismatch, all[0])
	}
	if err != nil {
		return c, err
	}
	if c.corrupt, err = db.HasCorruptAlarm(); err != nil {
		return c, err
	}
	c.etcdVersion = db.ClusterVersion()
	peers, err := db.PeerAddresses()
	c.addresses = append(c.addresses, peers...)
	return c, err
}

// warnings returns the reasons to doubt a snapshot that is not refused.
func (c contents) warnings() (all []string) {
	if c.mismatch != nil {
		all = append(all, fmt.Sprintf("The keys do not fit the snapshot, and you have accepted that: %v.", c.mismatch))
	}
	if c.corrupt {
		all = append(all, "The snapshot was taken during a CORRUPT alarm. If it is from the member whose data differed, it may be wrong.")
	}
	return all
}

// addNode records a stored Node. An adopted cluster stores no cluster file until its first change, so only its Nodes show which hosts it
// had.
func (c *contents) addNode(stored []byte, file *spec.Cluster) {
	n := kubeapi.DecodeNode(stored)
	if n.IsControlPlane() {
		c.addresses, c.controlPlanes = append(c.addresses, n.Address), append(c.controlPlanes, n)
	}
	if _, gone := file.FoundAndGone()[n.Name]; gone {
		c.departed = lists.Add(c.departed, model.HostID(n.Name))
	}
}

// encryptionOf returns the encryption configuration that the restored API server will use, or nil if it is unknown.
func encryptionOf(ob *observe.Observation) []byte {
	if len(ob.Shared.Encryption) > 0 {
		return ob.Shared.Encryption
	}
	if b := ob.Goal.Backup; b != nil && ob.Shared == &b.Keys {
		return b.Bundle.Encryption(ob.Goal.Layout.PKI)
	}
	return nil
}

// compare compares the cluster file with the one that is stored in the snapshot, as the first observation after the restore will.
func (c *contents) compare(stored []byte, file *spec.Cluster) error {
	text, departed, err := kubeapi.DecodeKept(stored)
	if err != nil {
		return fmt.Errorf("read the cluster file that is stored in it: %w", err)
	}
	var v observe.APIView
	if err := v.CompareKept(file, text, departed); err != nil {
		return err
	}
	if v.Conflict.Exists() {
		return v.Conflict
	}
	for _, d := range v.Departed {
		c.departed = lists.Add(c.departed, model.HostID(d.Name))
		if slices.Contains(d.Roles, spec.RoleControlPlane) {
			c.addresses = append(c.addresses, d.Address)
		}
	}
	return nil
}
