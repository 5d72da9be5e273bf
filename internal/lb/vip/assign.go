package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"

	"quorate.dev/quorate/internal/lb/vrrp"
	"quorate.dev/quorate/internal/util/lists"
)

func (r *router) linkChanged(u netlink.LinkUpdate) {
	if u.Link != nil {
		a := u.Attrs()
		if a.Name != r.conf.Interface && (r.place.iface == nil || a.Index != r.place.iface.Index) {
			return
		}
	}
	r.inspect(time.Now())
}

// inspect checks the interface and addresses in the background. The kernel can block for seconds while other processes change
// interfaces, and advertisements must not wait for that.
func (r *router) inspect(now time.Time) {
	if r.paused || r.looking {
		return
	}
	r.looked, r.looking = now, true
	v := r.conf
	r.background(func() func() {
		at, err := locate(v)
		there, lost := find(v.Prefixes())
		return func() {
			if r.looking = false; r.paused || r.over || !v.SameRouter(r.conf) || v.Source != r.conf.Source {
				return
			}
			r.seen(at, err, lost == nil && len(there) < len(v.Prefixes()))
		}
	})
}

// seen joins or leaves the virtual router as the interface becomes usable or not, and restores addresses that something else
// removed.
func (r *router) seen(at place, err error, incomplete bool) {
	now := time.Now()
	if r.fault != "" {
		r.open(now, at, err)
		return
	}
	if err == nil && (at.iface.Index != r.place.iface.Index || at.local != r.place.local ||
		at.iface.HardwareAddr.String() != r.place.iface.HardwareAddr.String()) {
		err = fmt.Errorf("the interface %s was replaced, or its address changed", r.conf.Interface)
	}
	if err != nil {
		r.fail(err.Error())
		return
	}
	if incomplete && r.holds && r.active() {
		r.counts.Restored.Add(1)
		r.log.Warn("a virtual IP was removed externally and is being restored")
		r.take()
	}
}

// background runs jobs that may block, in order, and then runs the function that each returns in the router's goroutine.
func (r *router) background(f func() func()) { r.jobs <- f }

func (r *router) work() {
	defer close(r.results)
	for f := range r.jobs {
		r.results <- f()
	}
}

func (r *router) active() bool {
	state, _, _ := r.machine.State()
	return state == vrrp.Active
}

// release removes the addresses.
func (r *router) release() {
	r.holds = false
	all := r.conf.Prefixes()
	r.background(func() func() {
		_, err := removeAddresses(all)
		return func() {
			if err != nil {
				r.log.Error("the virtual IP could not be removed", "error", err)
			}
			if !r.active() {
				r.hold() // the watchdog no longer needs to remove them
			}
		}
	})
}

// take adds the addresses to the interface and announces them.
func (r *router) take() {
	all, index := r.conf.Prefixes(), r.place.iface.Index
	r.background(func() func() {
		failed := lists.Map(all, func(p netip.Prefix) error { return put(index, p) })
		return func() {
			if err := errors.Join(failed...); err != nil {
				r.log.Error("the virtual IP could not be added", "error", err)
			}
			if r.active() && r.segment != nil {
				r.holds, r.announced = true, 0
				r.announce(time.Now())
			}
		}
	})
}

func (r *router) announce(now time.Time) {
	for _, p := range r.conf.Prefixes() {
		if err := r.segment.announce(p.Addr()); err != nil {
			r.log.Warn("a virtual IP could not be announced", "error", err)
		}
	}
	r.announceAt = now.Add(announceEvery)
	if r.announced < len(announceAt) {
		r.announceAt = r.tookAt.Add(announceAt[r.announced])
		r.announced++
	}
}
