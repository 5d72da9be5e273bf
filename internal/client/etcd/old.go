package etcd

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/limits"
)

// version returns the member's version, or "" if this user may not read it. Unlike Status, it reuses the connection.
func (c *Client) version(ctx context.Context) (version string, err error) {
	err = c.call(ctx, "read etcd's version", func(ctx context.Context) error {
		r, err := etcdserverpb.NewMaintenanceClient(c.Etcd.ActiveConnection()).Status(ctx, &etcdserverpb.StatusRequest{})
		if errors.Is(rpctypes.Error(err), rpctypes.ErrPermissionDenied) {
			return nil
		}
		version = r.GetVersion()
		return err
	})
	return version, err
}

// completeStatus adds what the status of etcd 3.3 lacks, except for the space in use. The index that it reports is the applied one.
func (c *Client) completeStatus(ctx context.Context, s *Status) {
	if s.Applied = s.Index; s.Leader == 0 {
		s.Errors = append(s.Errors, rpctypes.ErrNoLeader.Error())
		return
	}
	ctx, cancel := limits.With(ctx, limits.Brief)
	defer cancel()
	var err error
	if s.Alarms, err = c.Alarms(ctx); err != nil {
		s.Errors = append(s.Errors, "its alarms could not be queried")
	}
}

// requireLearners refuses an etcd that would ignore the request for a learner, and add a voter.
func (c *Client) requireLearners(ctx context.Context) error {
	version, err := c.version(ctx)
	if err == nil && !release.EtcdLearners.In(version) {
		return c.explain("add a learner", errors.New("version "+version+" has no learners"))
	}
	return err
}

// AddVoter adds a voting member, unless it exists. A single member has no quorum until the new one starts.
func (c *Client) AddVoter(ctx context.Context, peerURL string) error {
	return c.call(ctx, "add member "+peerURL, func(ctx context.Context) error {
		_, err := c.Etcd.MemberAdd(ctx, []string{peerURL})
		if errors.Is(err, rpctypes.ErrPeerURLExist) || errors.Is(err, rpctypes.ErrMemberExist) {
			return nil
		}
		return settled(err)
	})
}
