package agent

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/etcd/defrag"
	"quorate.dev/quorate/internal/client/etcd/drain"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// turnKey is the etcd lock that a host holds while it saves a snapshot or defragments.
	turnKey = "/quorate/keep/turn"
	// turnTime is the time limit for either task. A host that loses power in the middle holds the lock for that long.
	turnTime = 10 * time.Minute
	// recoveryLeap is more revisions than etcd can create in turnTime, and fewer than any recovery adds.
	recoveryLeap = 100_000_000
)

// connect returns a client for one member. It uses the cluster's keys if the host has them, and otherwise its own etcd client
// certificate.
func (r *round) connect(ctx context.Context, at string, options ...grpc.DialOption) (*etcd.Client, *tls.Config, error) {
	if r.PlainEtcd {
		c, err := etcd.Connect(ctx, host.Local(r.Host), nil, at, options...)
		return c, nil, err
	}

	keys := r.shared
	if !r.ControlPlane || keys.EtcdCA.Missing != "" {
		var errs [3]error
		keys.EtcdCA.Cert, errs[0] = os.ReadFile(r.at.PKI.EtcdCA.Cert)
		keys.EtcdClient.Cert, errs[1] = os.ReadFile(r.at.PKI.EtcdClient.Cert)
		keys.EtcdClient.Key, errs[2] = os.ReadFile(r.at.PKI.EtcdClient.Key)
		if err := errors.Join(errs[:]...); err != nil {
			return nil, nil, err
		}
	}
	config, err := pki.EtcdTLS(keys, r.now)
	if err != nil {
		return nil, nil, err
	}
	c, err := etcd.Connect(ctx, host.Local(r.Host), config, at, options...)
	return c, config, err
}

func (r *round) etcd(ctx context.Context) error {
	r.metrics.set(quorum, 0)
	c, config, err := r.connect(ctx, r.Member)
	if err != nil {
		return err
	}
	defer c.Close()
	list, err := c.Members(ctx)
	if err != nil {
		return err
	}
	own, err := c.Status(ctx)
	if err != nil {
		return err
	}
	all, done := r.members(ctx, list, config)
	defer done()
	r.measure(own, all.Poll(ctx))
	r.tryBackup("save a snapshot", r.snapshot(ctx, c, list))
	if worthDefrag(own, r.DefragMin) && len(all) >= 3 { // a smaller cluster needs an operator's consent
		r.try("defragment its etcd member", r.changing("defragment etcd", func() error {
			return r.inTurn(ctx, c, func(ctx context.Context) error { return r.defragment(ctx, c, config, own.ID) })
		}))
	}
	return nil
}

// members connects to each member; done closes the connections.
func (r *round) members(ctx context.Context, list []etcd.Member, config *tls.Config) (all defrag.Members, done func()) {
	for _, listed := range list {
		m := defrag.Member{Member: listed, Host: r.hostOf(listed), Err: errors.New("has not started")}
		if len(m.ClientURLs) > 0 {
			_, endpoint, _ := strings.Cut(m.ClientURLs[0], "://")
			m.Client, m.Err = etcd.Connect(ctx, host.Local(r.Host), config, endpoint)
		}
		all = append(all, m)
	}
	return all, func() {
		for _, m := range all {
			if m.Client != nil {
				m.Client.Close()
			}
		}
	}
}

// hostOf identifies a member's host by its peer address, since other installers choose their own member names (etcd-cp1). The member's
// name is used only if its peer URLs have DNS names. A member on a host outside the cluster file is identified by its ID.
func (r *round) hostOf(m etcd.Member) string {
	name := m.Name
	for _, url := range m.PeerURLs {
		at, err := netip.ParseAddr(etcd.HostOf(url))
		for host, address := range r.Peers {
			if address == etcd.HostOf(url) || err == nil && net.ParseIP(address).Equal(at.AsSlice()) {
				return host
			} else if err == nil {
				name = ""
			}
		}
	}
	return cmp.Or(name, "member "+m.HexID())
}

func (r *round) measure(own etcd.Status, all defrag.Members) {
	r.metrics.set(quorum, 1)
	r.metrics.set(alarms, int64(len(own.Alarms)))
	r.metrics.set(dbSize, own.DBSize)
	if own.DBSizeInUse > 0 {
		r.metrics.set(dbUsed, own.DBSizeInUse)
	}
	if own.Quota > 0 {
		r.metrics.set(dbQuota, own.Quota)
	}
	for _, name := range r.Members {
		m, listed := lists.Find(all, func(m defrag.Member) bool { return m.Host == name })
		if r.metrics.set(missing, one(!listed || m.Learner), "name", name, "as", "voter"); !listed {
			continue
		}
		if r.metrics.set(memberAnswers, one(m.Err == nil), "name", name); m.Err == nil {
			r.metrics.set(memberBehind, all.Lag(m), "name", name)
		}
	}
}

// inTurn calls do while holding the cluster-wide maintenance lock. The lease is not kept alive, because a member that is being
// defragmented could not forward the keepalives.
func (r *round) inTurn(ctx context.Context, c *etcd.Client, do func(context.Context) error) error {
	ask, cancel := limits.With(ctx, 2*limits.Query)
	defer cancel()
	session, err := concurrency.NewSession(c.Etcd, concurrency.WithContext(ask), concurrency.WithTTL(int(turnTime.Seconds())))
	if err != nil {
		return fmt.Errorf("acquire the maintenance lock: %w", err)
	}
	session.Orphan()
	defer func() {
		end, cancel := limits.With(context.WithoutCancel(ctx), limits.Query)
		defer cancel()
		_, _ = c.Etcd.Revoke(end, session.Lease()) // otherwise it expires
	}()
	if err := r.claimTurn(ask, c, session.Lease()); err != nil {
		return fmt.Errorf("acquire the maintenance lock: %w", err)
	}
	if err := concurrency.NewMutex(session, turnKey).TryLock(ask); errors.Is(err, concurrency.ErrLocked) {
		return errBusy
	} else if err != nil {
		return fmt.Errorf("acquire the maintenance lock: %w", err)
	}
	work, stop := context.WithTimeout(ctx, turnTime)
	defer stop()
	return do(work)
}

// claimTurn writes the host's name into the key that the mutex will use, and releases the lock if a killed run of this host
// still holds it: only one run at a time is active on a host. It also releases a lock that was restored, because every
// scheduled snapshot contains the lock under which it was taken.
func (r *round) claimTurn(ctx context.Context, c *etcd.Client, lease clientv3.LeaseID) error {
	claims, err := c.Etcd.Get(ctx, turnKey+"/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	for _, claim := range claims.Kvs {
		if string(claim.Value) == r.Host || claims.Header.Revision-claim.ModRevision >= recoveryLeap {
			if _, err := c.Etcd.Delete(ctx, string(claim.Key)); err != nil {
				return err
			}
		}
	}
	_, err = c.Etcd.Put(ctx, fmt.Sprintf("%s/%x", turnKey, lease), r.Host, clientv3.WithLease(lease))
	return err
}

func worthDefrag(s etcd.Status, least int64) bool {
	free := s.DBSize - s.DBSizeInUse
	return s.DBSizeInUse > 0 && free > least && free*10 > s.DBSize*4
}

func (r *round) defragment(ctx context.Context, c *etcd.Client, config *tls.Config, own uint64) error {
	list, err := c.Members(ctx) // again, now that this host holds the lock
	if err != nil {
		return err
	}
	all, done := r.members(ctx, list, config)
	defer done()
	m, _ := lists.Find(all, func(m defrag.Member) bool { return m.ID == own })
	job := defrag.Job{Members: all, Host: cmp.Or(m.Host, r.Host), Say: func(format string, args ...any) {
		r.say(fmt.Sprintf(format,
			args...))
	}}
	if job.Disk, err = disk.Local(r.at.Etcd.Data); err != nil {
		return err
	}
	// The timer can reach only this host's quorate-lb, which is the one that prefers this member.
	lb := drain.Balancer{Dialer: host.Local(r.Host), Layout: r.at, Run: func(ctx context.Context, args ...string) error {
		return exec.CommandContext(ctx, args[0], args[1:]...).Run()
	}}
	if exists(r.at.Balancer.Config) {
		if _, err := lb.Sessions(ctx, job.Host); err == nil {
			job.Balancers = append(job.Balancers, lb)
		}
	}
	result, err := job.Run(ctx)
	if result != nil {
		r.did("defragmented its etcd member from %d to %d MiB", result.Before>>20, result.After>>20)
	}
	return err
}
