package vip_test

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/viptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// One pair goes through every kind of failure of the active router. Each time the other takes the address, a third host reaches it
// there, and the failed host releases it if it still can.
func TestFailover(t *testing.T) {
	t.Parallel()
	b := newBed(t, 3)
	r0, r1 := b.start(0, b.vip(0, 150)), b.start(1, b.vip(1, 100))
	p := b.ping()
	b.holds(0, viptest.VIP4)
	b.answers(p)
	if v := r0.nextView(); !v.Active() || !v.Guarded || v.Priority != 150 {
		t.Errorf("view: %+v", v)
	}

	// Clean stop.
	r0.end(syscall.SIGTERM)
	if b.Has(0, viptest.VIP4) {
		t.Error("after a clean stop the address is still here")
	}
	b.holds(1, viptest.VIP4)
	b.answers(p)

	// It comes back and preempts.
	r0 = b.start(0, b.vip(0, 150))
	b.holds(0, viptest.VIP4)
	b.answers(p)

	// Killed: its watchdog removes the address.
	r0.end(syscall.SIGKILL)
	b.holds(1, viptest.VIP4)
	b.answers(p)
	r0 = b.start(0, b.vip(0, 150))
	b.holds(0, viptest.VIP4)

	// Hung: the watchdog removes it, and the process does not reclaim it when it resumes.
	r0.signal(syscall.SIGSTOP)
	b.holds(1, viptest.VIP4)
	b.answers(p)
	r0.signal(syscall.SIGCONT)
	b.until("the pause is noticed", func() bool { return strings.Contains(r0.log.String(), "stalled for") })
	b.holds(0, viptest.VIP4) // it preempts

	// No healthy backend.
	testenv.WriteFile(t, r0.path+".unfit", "", 0o600)
	b.holds(1, viptest.VIP4)
	if v := r0.nextView(); v.Fit || v.Priority >= 16 {
		t.Errorf("without a way to a server: %+v", v)
	}
	if err := os.Remove(r0.path + ".unfit"); err != nil {
		t.Fatal(err)
	}
	b.holds(0, viptest.VIP4)

	// Partitioned: both hold it until they hear each other again.
	if err := b.Unplug(0, false); err != nil {
		t.Fatal(err)
	}
	b.until("the other one takes over", func() bool { return b.Has(1, viptest.VIP4) })
	b.answers(p)
	if err := b.Plug(0); err != nil {
		t.Fatal(err)
	}
	b.holds(0, viptest.VIP4)
	b.answers(p)

	// The link goes down, so it releases the address.
	if err := b.Unplug(0, true); err != nil {
		t.Fatal(err)
	}
	b.holds(1, viptest.VIP4)
	b.answers(p)
	if v := r0.nextView(); v.State != "off" {
		t.Errorf("with the link down: %+v", v)
	}
	if err := b.Plug(0); err != nil {
		t.Fatal(err)
	}
	b.holds(0, viptest.VIP4)

	// The address is removed externally, and restored.
	if err := b.IP(0, "addr", "del", viptest.VIP4, "dev", viptest.Interface); err != nil {
		t.Fatal(err)
	}
	b.until("the address is put back", func() bool { return b.Has(0, viptest.VIP4) })
	_ = r1
}

// The process and its watchdog are killed together. The next start removes the leftover address, even if another router has it by
// then.
func TestLeftOver(t *testing.T) {
	t.Parallel()
	b := newBed(t, 3)
	if err := b.IP(0, "addr", "add", viptest.VIP4, "dev", viptest.Interface); err != nil {
		t.Fatal(err)
	}
	b.start(1, b.vip(1, 150))
	b.start(0, b.vip(0, 100))
	b.holds(1, viptest.VIP4)
}

// A host's only address is never treated as a virtual IP.
func TestOnlyAddressStays(t *testing.T) {
	t.Parallel()
	b := newBed(t, 2)
	v := b.vip(0, 150)
	v.Addresses, v.Source = []string{b.Address(0).String() + "/24"}, ""
	r := b.start(0, v)
	b.until("it says what is wrong", func() bool { return r.view().State == "off" && r.view().Reason != "not started" })
	r.end(syscall.SIGTERM)
	if !b.Has(0, b.Address(0).String()) {
		t.Error("the host lost its address")
	}
}

// An address that a host without VRRP is using is not taken.
func TestProbe(t *testing.T) {
	t.Parallel()
	for _, family := range []string{"IPv4", "IPv6"} {
		t.Run(family, func(t *testing.T) {
			b := newBed(t, 3)
			v, address := b.vip(0, 150), viptest.VIP4
			if family == "IPv6" {
				address = viptest.VIP6
				v.Addresses, v.Source, v.Peers = []string{address}, b.Address6(0).String(), []string{b.Address6(1).String()}
			}
			if err := b.IP(2, "addr", "add", address, "dev", viptest.Interface); err != nil {
				t.Fatal(err)
			}
			r := b.start(0, v)
			b.until("it sees that the address is in use", func() bool {
				return r.view().State == "backup" && strings.Contains(r.view().Reason, "is in use by")
			})
			time.Sleep(time.Second)
			if b.Has(0, address) {
				t.Fatal("it took an address that is in use")
			}
			if err := b.IP(2, "addr", "del", address, "dev", viptest.Interface); err != nil {
				t.Fatal(err)
			}
			b.until("it takes the address when that is free", func() bool { return b.Has(0, address) })
		})
	}
}

// IPv6, by multicast: the address moves and its announcement is understood.
func TestIPv6Multicast(t *testing.T) {
	t.Parallel()
	b := newBed(t, 3)
	conf := func(i, priority int) config.VIP {
		v := b.vip(i, priority)
		v.Addresses, v.Source, v.Peers = []string{viptest.VIP6}, "", nil
		return v
	}
	r0 := b.start(0, conf(0, 150))
	b.start(1, conf(1, 100))
	b.holds(0, viptest.VIP6)
	r0.end(syscall.SIGKILL)
	b.holds(1, viptest.VIP6)
}
