package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// Passwords tracks which passwords hosts have accepted. Until one has, a password is tried on one host at a time, and on none after it
// has been rejected: with a directory service, all failures count against the same account. The zero value is ready to use.
type Passwords struct {
	records sync.Map // of *passwordRecord, by passwordID
	typed   sync.Map // of *typedPassword, by user
	// exhausted has the routes and jump hosts on which all attempts have been refused. They get no further prompts.
	exhausted sync.Map
}

type passwordID struct{ purpose, user, password string }

// errPasswordWithheld marks a password that was not sent, because it has been rejected.
var errPasswordWithheld = errors.New("the password was not tried")

// verdictTime is how long other hosts wait for the one that is trying a password. PAM delays a rejection by two or three seconds.
const verdictTime = 8 * time.Second

// passwordRecord is what is known about one password.
type passwordRecord struct {
	turn chan struct{} // full while a host is trying it

	mu         sync.Mutex
	acceptedBy []string
	rejections map[string][]time.Time // by host
}

// A host that has accepted a password may reject it while it boots, before its directory service is up.
const (
	retryPasswordAfter = 30 * time.Second
	maxRejections      = 3
)

// withheld returns an error if a host must not get the password. The caller holds the mutex.
func (r *passwordRecord) withheld(host string) error {
	times := r.rejections[host]
	if n := len(times); n > 0 {
		mayRetry := slices.Contains(r.acceptedBy, host) && n < maxRejections && time.Since(times[n-1]) > retryPasswordAfter
		if !mayRetry {
			return fmt.Errorf("%w again, because this host has rejected it", errPasswordWithheld)
		}
	}
	if len(r.acceptedBy) > 0 {
		return nil
	}
	for other := range r.rejections {
		return fmt.Errorf("%w, because %s has rejected it; if that host has another one, give it its own ssh section",
			errPasswordWithheld, other)
	}
	return nil
}

func (p *Passwords) record(purpose, user, password string) *passwordRecord {
	r, _ := p.records.LoadOrStore(passwordID{purpose, user, password},
		&passwordRecord{turn: make(chan struct{}, 1), rejections: map[string][]time.Time{}})
	return r.(*passwordRecord)
}

// await returns once a host may try the password. The caller must report the outcome, which may be neither of the two.
func (r *passwordRecord) await(ctx context.Context, host string) (verdict func(accepted, rejected bool), err error) {
	select {
	case r.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	release := sync.OnceFunc(func() { <-r.turn })

	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.withheld(host); err != nil {
		release()
		return nil, err
	}

	// The others wait for the first host, which says nothing about them. If it hangs, the next one gets its turn.
	resume := func() {}
	if len(r.acceptedBy) == 0 {
		resume = limits.Pause()
	} else {
		release()
	}
	end := func() {
		resume()
		release()
	}
	late := time.AfterFunc(limits.Stretch(verdictTime), end)

	return func(accepted, rejected bool) {
		if accepted {
			r.accept(host)
		} else if rejected {
			r.reject(host)
		}

		late.Stop()
		end()
	}, nil
}

func (r *passwordRecord) accept(host string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.acceptedBy = lists.Add(r.acceptedBy, host)
	delete(r.rejections, host)
}

func (r *passwordRecord) reject(host string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rejections[host] = append(r.rejections[host], time.Now())
}

// typedPassword is a user's password for sudo, as entered at a prompt.
type typedPassword struct {
	turn     chan struct{} // a mutex for the other fields; a channel, so that waiting can be canceled
	password string        // the latest that a host has accepted
	wasWrong bool          // a host has rejected one
	gaveUp   bool
}

func (p *Passwords) typedBy(user string) *typedPassword {
	t, _ := p.typed.LoadOrStore(user, &typedPassword{turn: make(chan struct{}, 1)})
	return t.(*typedPassword)
}

func (t *typedPassword) lock(ctx context.Context) error {
	select {
	case t.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *typedPassword) unlock() { <-t.turn }
