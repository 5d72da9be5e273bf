package vip

import (
	"errors"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/lb/vrrp"
)

// Drop is the reason why a packet was dropped.
type Drop uint8

// The reasons, in the order in which they are checked.
const (
	Hops        Drop = iota // TTL or hop limit below 255: it crossed a router
	UnknownPeer             // not from a peer, or not to the group
	Malformed               // not a valid advertisement
	Version                 // another VRRP version
	BadChecksum             // corrupted, or computed differently
	OtherRouter             // for another virtual router, which is normal on a shared network
	Flood                   // its sender exceeded the rate limit
	NumDrops
)

func (d Drop) String() string {
	return [...]string{"hop_limit", "stranger", "malformed", "version", "checksum", "other_router", "flood"}[d]
}

// packet is a received packet.
type packet struct {
	from, to netip.Addr
	hops     int
	data     []byte
}

// heard is an accepted advertisement.
type heard struct {
	from   netip.Addr
	advert vrrp.Advert
	at     time.Time
}

// filter decides which packets are accepted. It is used by one goroutine.
type filter struct {
	vrid    uint8
	local   netip.Addr
	peers   []netip.Addr // none: multicast
	expect  time.Duration
	buckets map[netip.Addr]*bucket
	drops   *[NumDrops]atomic.Int64
}

// accept returns a packet's advertisement, if it passes the filter.
func (f *filter) accept(p packet, now time.Time) (heard, bool) {
	drop := func(d Drop) (heard, bool) {
		f.drops[d].Add(1)
		return heard{}, false
	}
	if p.from == f.local {
		return heard{}, false // our own, or from the process being replaced
	}
	if p.hops != vrrp.Hops {
		return drop(Hops)
	}
	if len(f.peers) > 0 && !slices.Contains(f.peers, p.from) || len(f.peers) == 0 && !p.to.IsMulticast() {
		return drop(UnknownPeer)
	}
	a, err := vrrp.Parse(p.data, p.from, p.to)
	switch {
	case errors.Is(err, vrrp.ErrVersion):
		return drop(Version)
	case errors.Is(err, vrrp.ErrChecksum):
		return drop(BadChecksum)
	case err != nil:
		return drop(Malformed)
	case a.VRID != f.vrid:
		return drop(OtherRouter)
	case !f.bucket(p.from, now).take(now, min(f.expect, a.Interval)):
		return drop(Flood)
	}
	return heard{p.from, a, now}, true
}

// maxSenders limits the senders that are tracked when any sender is allowed.
const maxSenders = 64

func (f *filter) bucket(from netip.Addr, now time.Time) *bucket {
	b := f.buckets[from]
	if b == nil {
		if len(f.buckets) >= maxSenders {
			clear(f.buckets)
		}
		b = &bucket{tokens: burst, at: now}
		f.buckets[from] = b
	}
	return b
}

// A sender may send burst advertisements at once, and perInterval per interval on average. It normally sends one, and a few more
// on a state change.
const burst, perInterval = 20, 4

type bucket struct {
	tokens float64
	at     time.Time
}

func (b *bucket) take(now time.Time, interval time.Duration) bool {
	interval = max(interval, 10*time.Millisecond)
	b.tokens = min(burst, b.tokens+perInterval*now.Sub(b.at).Seconds()/interval.Seconds())
	b.at = now
	if b.tokens < 1 {
		return false
	}
	b.tokens--
	return true
}
