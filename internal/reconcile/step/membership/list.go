package membership

import (
	"context"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// listed finds the host in etcd's current member list: by peer URL, or by its observed member ID, because it may have moved or left the
// file. Names do not count: a member that never started has none, and an adopted one may have another host's.
func listed(ctx context.Context, e remote.Env, c *etcd.Client, id model.HostID) (etcd.Member, bool, error) {
	members, err := c.Members(ctx)
	if err != nil {
		return etcd.Member{}, false, err
	}
	h, named := e.Goal.Hosts[id]
	seen, known := e.Listed[id]
	for _, m := range members {
		if named && slices.Contains(m.PeerURLs, e.Goal.Layout.Etcd.PeerURL(h.Node.Address)) || known && m.ID == seen.ID {
			return m, true, nil
		}
	}
	return etcd.Member{}, false, nil
}

// retryIfEarly wraps etcd's two "too early" errors in ErrNotYet.
func retryIfEarly(err error) error {
	if errors.Is(err, etcd.ErrNotCaughtUp) || errors.Is(err, etcd.ErrNotSettled) {
		return remote.NotYet("%w", err)
	}
	return err
}
