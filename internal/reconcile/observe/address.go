package observe

import (
	"fmt"
	"net"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// orReplace returns the advice to remove a host and add it again. An etcd member can only be removed while others have quorum.
func orReplace(o *Observation, id model.HostID, f inspect.Facts, how string) string {
	if f.Data && !slices.ContainsFunc(o.IDs(), func(other model.HostID) bool { return other != id && o.Facts[other].EtcdHealth }) {
		return ". It can be replaced only while other etcd members have quorum"
	}
	return fmt.Sprintf(", or remove %s from the file and apply, then add it %s and apply again", id, how)
}

func movedMember(o *Observation, id model.HostID, f inspect.Facts, was, is string) string {
	return fmt.Sprintf("its etcd member has the address %s, but the file specifies %s, and quorate cannot change a member's address; "+
		"restore %s on the host and in the file%s", was, is, was, orReplace(o, id, f, "with its new address"))
}

// stoppedMemberMoved detects a changed address from the peer certificate, for when etcd cannot list its members.
func stoppedMemberMoved(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	if len(o.Etcd.Members) > 0 || !f.Data || f.Marker == "" {
		return ""
	}
	cert, err := pki.First(f.Files[g.Layout.PKI.Leaf(pki.EtcdPeer).Cert])
	if err != nil {
		return ""
	}
	address := g.Hosts[id].Node.Address
	own := slices.DeleteFunc(cert.IPAddresses, net.IP.IsLoopback)
	if len(own) == 0 || slices.ContainsFunc(own, net.ParseIP(address).Equal) {
		return ""
	}
	return movedMember(o, id, f, own[0].String(), address)
}
