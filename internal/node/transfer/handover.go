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
	"quorate.dev/quorate/internal/util/lists"
)

// File is a file that hosts shall have.
type File struct {
	host.Blob        // as it lies here; without a path only hosts have it
	At        string // where it shall lie on the host
}

// Peer is a host, and the address by which the others call it.
type Peer struct {
	host.Host
	Address string
}

// Notes are told to who brings something.
type Notes struct {
	Say      func(format string, args ...any)
	Progress func(done, total int64) // nil: nobody asks
}

// streams is how many files are sent from here at once, to hosts that could get them from
// each other: enough to fill a line, few enough that a file is soon there for the others.
const streams = 4

// Distributor knows who has what during one run.
type Distributor struct {
	// Port is where hosts listen for each other.
	Port string

	mu      sync.Mutex
	owners  []*owner
	sending map[string]int  // digests of what is on its way from here, and to how many
	apart   map[string]bool // hosts that do not reach the others
	changed chan struct{}   // closed when any of this has changed
}

// owner is a host that has some files.
type owner struct {
	Peer
	at   map[string]string // where they lie, by digest
	busy bool
	mute bool // it handed nothing over when it should, and is not asked again
}

func (o *owner) gives(f File, to Peer) bool {
	return o.at[f.SHA256] != "" && !o.mute && o.Name() != to.Name()
}

// Has notes that a host has a file with this digest at a path.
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

// Held says whether a host has a file.
func (d *Distributor) Held(f File) bool {
	_, at := d.holder(f)
	return at != ""
}

// holder is a host that has a file, and where; "": none.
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

// wake lets those go on who wait for a change. The lock is held.
func (d *Distributor) wake() {
	if d.changed != nil {
		close(d.changed)
	}
	d.changed = make(chan struct{})
}

// Deliver brings files to a host, each from another host that has it, or from here.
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
			err = d.send(host.WithProgress(ctx, func(sent int64) { tell(before + sent) }), to, now[0])
		default:
			select {
			case <-changed:
			case <-time.After(beat):
				host.Progressed(ctx) // the transfer that this one waits for has its own limit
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

// next is what to do now: fetch files from another host, send one from here, or wait for a
// change. What nobody has yet comes first, for the line is what takes long.
func (d *Distributor) next(to Peer, left []File) (from *owner, now []File, changed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changed == nil {
		d.wake()
	}
	for _, f := range left {
		given := slices.ContainsFunc(d.owners, func(o *owner) bool { return o.gives(f, to) })
		if d.apart[to.Name()] || !given && d.sending[f.SHA256] == 0 && len(d.sending) < streams {
			if d.sending == nil {
				d.sending = map[string]int{}
			}
			d.sending[f.SHA256]++
			return nil, []File{f}, nil
		}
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

// send sends a file from here.
func (d *Distributor) send(ctx context.Context, to Peer, f File) (err error) {
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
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
	return nil
}

// errElsewhere says that files did not come from another host, and must come in another way.
var errElsewhere = errors.New("not from this host")

// fetch lets a host fetch files from another one.
func (d *Distributor) fetch(ctx context.Context, from *owner, to Peer, files []File, n Notes) error {
	d.mu.Lock()
	paths := lists.Map(files, func(f File) string { return from.at[f.SHA256] })
	d.mu.Unlock()
	err := hand(ctx, from.Peer, to, d.Port, paths, files)
	d.mu.Lock()
	defer d.mu.Unlock()
	from.busy = false
	defer d.wake()
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil, host.Unreachable(err) == to.Name():
		return err
	case errors.As(err, new(apartError)):
		if d.apart == nil {
			d.apart = map[string]bool{}
		}
		d.apart[to.Name()] = true
		n.Say("%v Files that other hosts have are uploaded from this machine instead, which takes longer", err)
	default: // it may be lost, or its file be damaged
		from.mute = true
		n.Say("%s could not fetch files from %s: %v", to.Name(), from.Name(), err)
	}
	return errElsewhere
}
