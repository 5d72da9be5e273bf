package hosttest

import (
	"context"

	"quorate.dev/quorate/internal/node/host"
)

// When selects whether a call fails before or after it takes effect.
type When int

const (
	Before When = iota // the call has no effect
	After              // the call takes effect, but its response is lost
)

type fault struct {
	nth  int
	when When
	err  error
}

// FailNth makes the nth call from now fail; 1 is the next call. A nil err simulates a lost connection.
func (f *Fake) FailNth(n int, when When, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		err = host.Errorf(f.name, "connection lost: %w", host.ErrUnreachable)
	}
	f.faults = append(f.faults, &fault{n, when, err})
}

// Down makes every call fail until Up is called. A nil err simulates an unreachable host.
func (f *Fake) Down(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		err = host.Errorf(f.name, "connect: %w", host.ErrUnreachable)
	}
	f.down = err
}

// Up undoes Down.
func (f *Fake) Up() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.down = nil
}

// call records a call and performs it, subject to any injected fault.
func (f *Fake) call(ctx context.Context, c Call, do func() error) error {
	i, before, after := f.begin(ctx, c)
	err := before
	if err == nil {
		err = do()
	}
	if after != nil {
		err = after
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls[i].Err = err
	return err
}

// begin records a call, and returns its index and the faults that are due.
func (f *Fake) begin(ctx context.Context, c Call) (i int, before, after error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, c)
	for _, x := range f.faults {
		x.nth--
		switch {
		case x.nth != 0:
		case x.when == Before:
			before = x.err
		default:
			after = x.err
		}
	}
	switch {
	case ctx.Err() != nil:
		before = host.Errorf(f.name, "%s: %w", c.Op, ctx.Err())
	case f.closed:
		before = host.Errorf(f.name, "connection was closed locally")
	case f.down != nil:
		before = f.down
	}
	if before != nil {
		after = nil
	}
	return len(f.calls) - 1, before, after
}
