package transfer

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// File is a file to distribute to hosts.
type File struct {
	host.Blob        // the local copy; without a path, only hosts have it
	At        string // its destination on the host
}

// Peer is a host, and the address at which other hosts reach it.
type Peer struct {
	host.Host
	Address string
}

// Notes holds the callbacks with which a delivery reports messages and progress.
type Notes struct {
	Say      func(format string, args ...any)
	Progress func(done, total int64) // may be nil
}

// streams limits the concurrent uploads: enough to saturate the link, but few enough that each file soon becomes available to the
// other hosts.
const streams = 4

// Distributor tracks which host has which file during one run.
type Distributor struct {
	// Port is where hosts listen for each other.
	Port string

	mu       sync.Mutex
	owners   []*owner
	sending  map[string]int  // the number of uploads in progress, by digest
	uploads  int             // their total
	isolated map[string]bool // hosts that cannot reach the others
	changed  chan struct{}   // closed when any of this has changed
}

// owner is a host that has some files.
type owner struct {
	Peer
	at       map[string]string // their paths, by digest
	busy     bool
	unusable bool // a transfer from it failed, so it is not used again
}

func (o *owner) gives(f File, to Peer) bool {
	return o.at[f.SHA256] != "" && !o.unusable && o.Name() != to.Name()
}

// Has records that a host has a file with this digest at a path.
func (d *Distributor) Has(p Peer, sum, at string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.IndexFunc(d.owners, func(o *owner) bool { return o.Name() == p.Name() })
	if i < 0 {
		i, d.owners = len(d.owners), append(d.owners, &owner{Peer: p, at: map[string]string{}})
	}
	d.owners[i].at[sum] = at
	d.wake()
}

// Held reports whether a host has a file.
func (d *Distributor) Held(f File) bool {
	_, at := d.holder(f)
	return at != ""
}

// holder returns a host that has a file, and the path; "" if there is none.
func (d *Distributor) holder(f File) (from Peer, at string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, o := range d.owners {
		if at := o.at[f.SHA256]; at != "" {
			return o.Peer, at
		}
	}
	return Peer{}, ""
}

// wake wakes the goroutines that are waiting for a change. The caller holds the lock.
func (d *Distributor) wake() {
	if d.changed != nil {
		close(d.changed)
	}
	d.changed = make(chan struct{})
}

// Deliver copies files to a host, each from another host that has it, or from this machine.
func (d *Distributor) Deliver(ctx context.Context, to Peer, files []File, n Notes) error {
	left, done, total := slices.Clone(files), int64(0), int64(0)
	for _, f := range files {
		total += f.Size
	}
	tell := func(sent int64) {
		if n.Progress != nil {
			n.Progress(sent, total)
		}
	}
	for len(left) > 0 {
		from, now, changed := d.next(to, left)
		var err error
		switch {
		case from != nil:
			err = d.fetch(ctx, from, to, now, n)
		case len(now) > 0:
			before := done
			err = d.send(host.WithProgress(ctx, func(sent, _ int64) { tell(before + sent) }), to, now[0])
		default:
			select {
			case <-changed:
			case <-time.After(beat):
				limits.Progressed(ctx) // the transfer that this one waits for has its own limit
			case <-ctx.Done():
				return host.Errorf(to.Name(), "wait for another host that is receiving the same files: %w", ctx.Err())
			}
		}
		if errors.Is(err, errElsewhere) {
			continue
		}
		if err != nil {
			return err
		}
		for _, f := range now {
			done += f.Size
			d.Has(to, f.SHA256, f.At)
		}
		left = slices.DeleteFunc(left, func(f File) bool { return slices.Contains(now, f) })
		tell(done)
	}
	return nil
}

// next decides whether to fetch files from another host, upload one, or wait for a change. Files that no host has come first,
// because uploads are the bottleneck.
func (d *Distributor) next(to Peer, left []File) (from *owner, now []File, changed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changed == nil {
		d.wake()
	}
	for _, f := range left {
		given := slices.ContainsFunc(d.owners, func(o *owner) bool { return o.gives(f, to) })
		needsUpload := d.isolated[to.Name()] || (!given && d.sending[f.SHA256] == 0)
		if needsUpload && d.uploads < streams {
			d.uploads++
			if d.sending == nil {
				d.sending = map[string]int{}
			}
			d.sending[f.SHA256]++
			return nil, []File{f}, nil
		}
	}
	if d.isolated[to.Name()] {
		return nil, nil, d.changed
	}
	for _, o := range d.owners {
		some := slices.DeleteFunc(slices.Clone(left), func(f File) bool { return !o.gives(f, to) })
		if !o.busy && len(some) > len(now) {
			from, now = o, some
		}
	}
	if from != nil {
		from.busy = true
	}
	return from, now, d.changed
}

// send uploads a file from this machine.
func (d *Distributor) send(ctx context.Context, to Peer, f File) (err error) {
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.uploads--
		if d.sending[f.SHA256]--; d.sending[f.SHA256] == 0 {
			delete(d.sending, f.SHA256)
		}
		d.wake()
	}()
	if from, at := d.holder(f); f.Path == "" && at != "" {
		err = relay(ctx, from, to, at, f)
	} else {
		_, err = to.Upload(ctx, f.Blob, f.At)
	}
	if err != nil {
		return fmt.Errorf("send %s: %w", path.Base(f.At), err)
	}
	d.Has(to, f.SHA256, f.At) // before the waiting hosts wake up, or one of them would upload it again
	return nil
}

// errElsewhere means that copying from another host failed, and another method is needed.
var errElsewhere = errors.New("not from this host")

// fetch makes a host fetch files from another.
func (d *Distributor) fetch(ctx context.Context, from *owner, to Peer, files []File, n Notes) error {
	d.mu.Lock()
	paths := lists.Map(files, func(f File) string { return from.at[f.SHA256] })
	d.mu.Unlock()
	err := copyBetween(ctx, from.Peer, to, d.Port, paths, files)
	d.mu.Lock()
	defer d.mu.Unlock()
	from.busy = false
	defer d.wake()
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil, host.Unreachable(err) == to.Name():
		return err
	case errors.As(err, new(unreachableError)):
		if d.isolated == nil {
			d.isolated = map[string]bool{}
		}
		d.isolated[to.Name()] = true
		n.Say("%v Files that other hosts have are uploaded from this machine instead, which takes longer", err)
	default: // the host may be down, or its file damaged
		from.unusable = true
		n.Say("%s could not fetch files from %s: %v", to.Name(), from.Name(), err)
	}
	return errElsewhere
}
