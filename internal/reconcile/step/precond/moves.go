package precond

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

func IsServer(h *model.Host) bool {
	return h.Roles.Has(model.ControlPlane) || h.Roles.Has(model.EtcdHost)
}

// MovesCertified requires that the hosts which still serve at a previous address have certificates for their new one. Otherwise, load
// balancers would find no healthy API server once they are reloaded, and a member that has moved would reject the others' connections.
func MovesCertified(c model.Cluster) error {
	for _, id := range c.Critical() {
		h := c.Hosts[id]
		if h.Move.Waiting() && IsServer(&h) && !h.Certs.Or(model.Installed{}).Valid {
			return fmt.Errorf("the certificates of %s do not have its new address yet", id)
		}
	}
	return nil
}

// RedirectedAway reports whether any host redirects the peer traffic for the address of id, because that was another member's.
func RedirectedAway(c model.Cluster, id model.HostID) bool {
	return slices.ContainsFunc(c.Critical(), func(at model.HostID) bool {
		return slices.ContainsFunc(c.Hosts[at].Redirect.Rules.List(), func(rule string) bool {
			return strings.HasPrefix(rule, c.Hosts[id].Address+"=")
		})
	})
}

func LacksRedirect(c model.Cluster, id model.HostID, h *model.Host) bool {
	return h.Etcd.Data.Is(true) && !h.Etcd.Healthy.Is(true) && !c.Redirects(id).Without(h.Redirect.Rules).IsEmpty()
}

// ReachesPeers requires that a member and its peers can reach each other once it runs.
func ReachesPeers(c model.Cluster, id model.HostID, h *model.Host) error {
	switch {
	case LacksRedirect(c, id, h):
		return errors.New("its peer traffic is not redirected to the new addresses yet")
	case h.Move.OldPeerURL && !h.Runs(model.Etcd) && c.Quorum("") && !RedirectedAway(c, id):
		return errors.New("etcd's member list does not have its new address yet")
	case !h.Move.Active() || c.Displaced(id) == "":
		return nil
	}
	// A member exits if its message is rejected by another member than the one that it was meant for.
	if other, lacks := lists.Find(c.Critical(), func(at model.HostID) bool { return LacksRedirect(c, at, c.At(at)) }); lacks {
		return fmt.Errorf("the peer traffic of %s is not redirected to the new addresses yet", other)
	}
	return nil
}
