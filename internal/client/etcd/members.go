package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/config/release"
)

// ErrNotCaughtUp means that a learner is too far behind the leader to be promoted. Retry later.
var ErrNotCaughtUp = errors.New("the learner has not caught up with the leader yet")

// ErrNotSettled means that etcd refuses a membership change because it has not been connected to all members, or enough of them,
// for five seconds (--strict-reconfig-check). Retry, or repair the member that is down.
var ErrNotSettled = errors.New("etcd refuses the change until its members have been connected for five seconds")

// settled turns etcd's refusals into ErrNotSettled.
func settled(err error) error {
	if errors.Is(err, rpctypes.ErrUnhealthy) || errors.Is(err, rpctypes.ErrMemberNotEnoughStarted) {
		return fmt.Errorf("%w (%w)", ErrNotSettled, err)
	}
	return err
}

// Member is an entry in etcd's member list.
type Member struct {
	ID         uint64
	Name       string // empty until it has started for the first time
	PeerURLs   []string
	ClientURLs []string
	Learner    bool
}

// Started reports whether the member has ever run. One that never started still counts toward quorum, unless it is a learner.
func (m Member) Started() bool { return m.Name != "" }

// HexID returns the ID as etcdctl and etcd's log print it.
func (m Member) HexID() string { return fmt.Sprintf("%x", m.ID) }

// Members returns the member list by a linearizable read.
func (c *Client) Members(ctx context.Context) ([]Member, error) {
	list, err := c.members(ctx, "list members")
	if err != nil {
		return nil, err
	}
	version, err := c.version(ctx)
	if err != nil || release.EtcdLinearizableMembers.In(version) {
		return list, err
	}
	if err := c.Health(ctx); err != nil { // after that read, its own list is current
		return nil, err
	}
	return c.MembersLocal(ctx)
}

// MembersLocal returns this member's own list, which may be stale but needs no quorum.
func (c *Client) MembersLocal(ctx context.Context) ([]Member, error) {
	return c.members(ctx, "list members from this member's local view", clientv3.WithSerializable())
}

func (c *Client) members(ctx context.Context, doing string, opts ...clientv3.OpOption) (out []Member, err error) {
	err = c.call(ctx, doing, func(ctx context.Context) error {
		resp, err := c.Etcd.MemberList(ctx, opts...)
		if err == nil {
			out = convert(resp.Members)
		}
		return err
	})
	return out, err
}

// AddLearner adds a non-voting member by its peer URL. It is idempotent: an existing member is returned unchanged, and may be a
// voter. Right after another change, it returns ErrNotSettled.
func (c *Client) AddLearner(ctx context.Context, peerURL string) (m Member, err error) {
	if err := c.requireLearners(ctx); err != nil {
		return m, err
	}
	err = c.call(ctx, "add learner "+peerURL, func(ctx context.Context) error {
		resp, err := c.Etcd.MemberAddAsLearner(ctx, []string{peerURL})
		switch {
		case err == nil:
			m = convert([]*etcdserverpb.Member{resp.Member})[0]
			return nil
		case !errors.Is(err, rpctypes.ErrPeerURLExist) && !errors.Is(err, rpctypes.ErrMemberExist):
			return settled(err)
		}
		list, listErr := c.Etcd.MemberList(ctx)
		if listErr != nil {
			return fmt.Errorf("%w; listing members also failed: %w", err, listErr)
		}
		for _, have := range convert(list.Members) {
			if slices.Contains(have.PeerURLs, peerURL) {
				m = have
				return nil
			}
		}
		return err
	})
	return m, err
}

// Promote makes a learner a voter, and does nothing for a voter. It returns ErrNotCaughtUp while the learner has less than 90% of
// the leader's log. etcd requires no more, so compare Status.Applied for the rest. Call it on the leader if possible, because
// other members forward the request and hide the cause of a failure.
func (c *Client) Promote(ctx context.Context, id uint64) error {
	return c.call(ctx, fmt.Sprintf("promote member %x", id), func(ctx context.Context) error {
		_, err := c.Etcd.MemberPromote(ctx, id)
		switch {
		case errors.Is(err, rpctypes.ErrMemberNotLearner):
			return nil
		case !errors.Is(err, rpctypes.ErrMemberLearnerNotReady):
			return settled(err)
		}
		// etcd also returns this for a lagging voter, because isLearnerReady checks progress before the member's type.
		list, err := c.Etcd.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, m := range convert(list.Members) {
			if m.ID == id && !m.Learner {
				return nil
			}
		}
		return ErrNotCaughtUp
	})
}

// Remove removes a member, if it exists. etcd refuses if too few started members would remain (--strict-reconfig-check).
func (c *Client) Remove(ctx context.Context, id uint64) error {
	return c.call(ctx, fmt.Sprintf("remove member %x", id), func(ctx context.Context) error {
		_, err := c.Etcd.MemberRemove(ctx, id)
		if errors.Is(err, rpctypes.ErrMemberNotFound) {
			return nil
		}
		return settled(err)
	})
}

// UpdatePeer sets the peer URL of a voter.
func (c *Client) UpdatePeer(ctx context.Context, id uint64, peerURL string) error {
	return c.call(ctx, fmt.Sprintf("update the peer URL of member %x", id), func(ctx context.Context) error {
		_, err := c.Etcd.MemberUpdate(ctx, id, []string{peerURL})
		return err
	})
}

// MoveLeader transfers leadership to another member. c must be a client of the current leader.
func (c *Client) MoveLeader(ctx context.Context, to uint64) error {
	return c.call(ctx, fmt.Sprintf("move leader to %x", to), func(ctx context.Context) error {
		_, err := c.Etcd.MoveLeader(ctx, to)
		return err
	})
}

func convert(in []*etcdserverpb.Member) []Member {
	var out []Member
	for _, m := range in {
		out = append(out, Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner})
	}
	slices.SortFunc(out, func(a, b Member) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), slices.Compare(a.PeerURLs, b.PeerURLs))
	})
	return out
}
