package balancer

import (
	"time"

	"quorate.dev/quorate/internal/lb/health"
	"quorate.dev/quorate/internal/lb/relay"
	"quorate.dev/quorate/internal/lb/witness"
)

// reportToPeer reports etcd's reachability to a peer, until the peer disconnects or this way stops accepting.
func (w *way) reportToPeer(c *relay.Sock, beat time.Duration) {
	w.witness.Tell(beat, w.closing, func(b []byte) error {
		c.SetDeadline(time.Now().Add(helloTimeout))
		_, err := c.Write(b)
		return err
	})
	c.Close()
	w.live.Add(-1)
}

// etcdState returns what peers are told: whether most etcd members respond to this host. Having a leader is irrelevant, because an
// election does not isolate any host. A backend counts as a member once it has served, and until it is both leaving and down.
func etcdState(views []health.View) witness.State {
	members, gone := 0, 0
	for _, v := range views {
		switch {
		case !v.Votes, v.Mode != health.Used && v.State == health.Gone:
			continue
		case v.State == health.Gone && !v.Spared:
			gone++
		}
		members++
	}
	if 2*gone >= members && gone > 0 {
		return witness.CutOff
	}
	return witness.Connected
}

// publishEtcdState is called after each check of the members. A way that is shutting down reports nothing.
func (w *way) publishEtcdState(views []health.View) {
	select {
	case <-w.closing:
		w.witness.Set(witness.None)
	default:
		w.witness.Set(etcdState(views))
	}
}
