package main

import (
	"fmt"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// TestLeaving checks that a temporarily drained backend returns by itself.
func TestLeaving(t *testing.T) {
	t.Parallel() // it mostly waits
	p := start(t)
	c, err := p.dial()
	if err != nil {
		t.Fatal(err)
	}
	who, err := c.who()
	if err != nil {
		t.Fatal(err)
	}
	line := fmt.Sprintf("no such line\napi %s %d\n", who, time.Now().Add(time.Hour).Unix())
	testenv.WriteFile(t, p.path+".leaving", line, 0o600)
	p.until("its connection is closed", func() bool { _, err := c.who(); return err != nil })
	for range 10 {
		c, err := p.dial()
		if err != nil {
			t.Fatal(err)
		}
		if name, err := c.who(); err != nil || name == who {
			t.Errorf("a new connection leads to %s, which leaves: %v", name, err)
		}
		c.Close()
	}
	testenv.WriteFile(t, p.path+".leaving", fmt.Appendf(nil, "api %s %d\n", who, time.Now().Unix()), 0o600)
	p.until("it is used again when its time is over", func() bool {
		c, err := p.dial()
		if err != nil {
			return false
		}
		defer c.Close()
		name, err := c.who()
		return err == nil && name == who
	})
}
