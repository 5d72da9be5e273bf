package engine

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/user"
	"slices"
	"strconv"
	"sync"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// lockBeat is the heartbeat interval. After four missed heartbeats the host releases the lock, whether the network or the holder has
	// failed.
	lockBeat = limits.LockSilence / 4
	// lockTaken is the exit status when another process holds the lock. The holder is printed on stdout.
	lockTaken = 75
)

//go:embed lock.sh
var lockScript string

//go:embed awaitlock.sh
var lockSeen string

// Holder identifies the process that holds a cluster's lock.
type Holder struct {
	Who   string    `json:"who"` // user@machine
	Doing string    `json:"doing"`
	Run   string    `json:"run"`
	PID   int       `json:"pid"`
	Since time.Time `json:"since"`
}

// Held means that another process holds the cluster's lock.
type Held struct {
	Host model.HostID
	By   Holder
}

func (h Held) Error() string {
	if h.By.Who == "" {
		return fmt.Sprintf("%s: another process holds the cluster lock; to identify it, run on that host: fuser -v %s/lock",
			h.Host, layout.Quorate().Run)
	}
	return fmt.Sprintf("%s: %s is working on this cluster: %s (run %s, process %d) since %s", h.Host, h.By.Who, h.By.Doing, h.By.Run, h.By.PID,
		h.By.Since.Local().Format("2006-01-02 15:04:05"))
}

// LockLostError stops a run whose lock was taken by another process, because the run sent no heartbeat for
// too long or its connection broke.
type LockLostError struct{ Held }

func (l LockLostError) Error() string {
	return "the lock was lost during this run: " + l.Held.Error()
}

// Unwrap returns the current holder.
func (l LockLostError) Unwrap() error { return l.Held }

// Lock acquires the cluster's lock on every reachable control plane node and etcd host, where the maintenance
// timer takes it too. The returned context is canceled with a LockLostError if another process takes a lock. An
// unreachable host is skipped, and locked as soon as it comes back; if no control plane node is reachable, Lock fails.
func (e *Engine) Lock(ctx context.Context, doing string) (context.Context, func(), error) {
	return e.lock(ctx, doing, layout.Quorate().Run, lockBeat)
}

func (e *Engine) lock(ctx context.Context, doing, dir string, beat time.Duration) (context.Context, func(), error) {
	locked, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	release := func() {
		cancel(context.Canceled)
		wg.Wait()
	}
	info, err := json.Marshal(Holder{Who: whoami(), Doing: doing, Run: e.run, PID: os.Getpid(), Since: time.Now().UTC().Truncate(time.Second)})
	if err != nil {
		return ctx, release, err
	}
	controlPlanes := e.hostsWith(spec.RoleControlPlane)
	hosts := slices.Concat(controlPlanes, lists.Without(e.hostsWith(spec.RoleEtcd), controlPlanes))
	// Do not wait for disconnected hosts; they are locked when they come back.
	waits := slices.DeleteFunc(slices.Clone(hosts), func(h host.Host) bool { return e.observer.Reconnecting(model.HostID(h.Name())) })
	if !slices.ContainsFunc(controlPlanes, func(h host.Host) bool { return slices.Contains(waits, h) }) {
		waits = slices.Concat(controlPlanes, waits)
	}
	ofControlPlanes, ofEtcdHosts := make(chan error, len(hosts)), make(chan error, len(hosts))
	for _, h := range hosts {
		first := ofEtcdHosts
		if !slices.Contains(waits, h) {
			first = make(chan error, 1)
		} else if slices.Contains(controlPlanes, h) {
			first = ofControlPlanes
		}
		wg.Go(func() {
			l := &lock{host: h, run: e.run, dir: dir, info: string(info), beat: beat, reboots: e.Reboots}
			l.keep(locked, first, cancel)
		})
	}
	got := 0
	var last error
	for range waits {
		var err error
		select {
		case err = <-ofEtcdHosts:
		case err = <-ofControlPlanes:
			if err == nil {
				got++
			} else {
				last = err
			}
		}
		if held, taken := errors.AsType[Held](err); taken {
			release()
			return ctx, func() {}, held
		}
	}
	if got == 0 {
		release()
		if ctx.Err() != nil {
			return ctx, func() {}, ctx.Err()
		}
		return ctx, func() {}, fmt.Errorf("acquire the cluster lock: no control plane node could be queried: %w", last)
	}
	return locked, release, nil
}

func (e *Engine) hostsWith(role string) []host.Host {
	var out []host.Host
	for _, id := range slices.Sorted(maps.Keys(e.observer.Hosts)) {
		if h, named := e.observer.File.Host(string(id)); named && h.Has(role) {
			out = append(out, e.observer.Hosts[id])
		}
	}
	return out
}

// lock is the lock on one host.
type lock struct {
	host           host.Host
	run, dir, info string
	beat           time.Duration
	reboots        bool
}

// keep holds the lock until ctx ends, and reacquires it if the connection breaks. It sends the result of the first attempt on first, and
// calls lost if another process takes the lock later.
func (l *lock) keep(ctx context.Context, first chan<- error, lost context.CancelCauseFunc) {
	reported := false
	tell := func(err error) {
		if !reported {
			reported = true
			first <- err
		}
	}
	begun := time.Now()
	for ctx.Err() == nil {
		err := l.hold(ctx, func() { tell(nil) })
		held, taken := errors.AsType[Held](err)
		if taken && held.By.Run != l.run && !reported && time.Since(begun) < l.beat/2 {
			time.Sleep(l.beat / 20) // a run that was just killed releases it shortly
			continue
		}
		timerFirst := l.reboots && reported && held.By.Run == "timer"
		if taken && held.By.Run != l.run && !timerFirst {
			if reported {
				lost(LockLostError{held})
			}
			tell(held)
			return
		}
		if !taken { // if this run's previous session still holds it, just retry
			tell(err)
		}
		pause(ctx, l.beat/2)
	}
	tell(ctx.Err())
}

// hold takes the lock and holds it until ctx or the connection ends.
func (l *lock) hold(ctx context.Context, holding func()) error {
	out, in := io.Pipe()
	defer in.Close()
	end := make(chan error, 1)
	silence := fmt.Sprint(max(1, int(limits.Stretch(4*l.beat).Seconds())))
	go func() {
		// Do not cancel the script: it exits when stdin closes, and then removes the info file.
		reply, err := host.Query(context.WithoutCancel(ctx), l.host, host.Script{What: "hold the lock", Text: lockScript,
			Args: []string{l.dir, l.info, silence}, Stdin: out, Stream: true})
		out.CloseWithError(io.ErrClosedPipe)
		if exit, is := errors.AsType[*host.ExitError](err); is && exit.Code == lockTaken {
			held := Held{Host: model.HostID(l.host.Name())}
			_ = json.Unmarshal([]byte(reply.Text("holder")), &held.By) // on error, the holder is unknown
			err = held
		}
		end <- err
	}()
	seen := make(chan error, 1)
	ask, stop := limits.With(ctx, limits.Lock)
	defer stop()
	go func() {
		_, err := host.Query(ask, l.host, host.Script{What: "check who holds the lock", Text: lockSeen,
			Args: []string{l.dir, l.run, strconv.Itoa(limits.Factor())}})
		seen <- err
	}()
	go l.beats(ctx, in)
	for {
		select {
		case err := <-end:
			return err
		case err := <-seen:
			if err != nil {
				return err
			}
			holding()
			seen = nil
		case <-ctx.Done():
			in.Close()
			if seen != nil {
				return ctx.Err() // the lock is not held yet, so there is nothing to wait for
			}
			select {
			case <-end:
			case <-time.After(2 * time.Second): // the host releases it after the heartbeat timeout
			}
			return ctx.Err()
		}
	}
}

// beats sends heartbeats until the pipe is closed or ctx ends.
func (l *lock) beats(ctx context.Context, in *io.PipeWriter) {
	for pause(ctx, l.beat) == nil {
		if _, err := in.Write([]byte{'.'}); err != nil {
			return
		}
	}
}

func whoami() string {
	name, machine := "somebody", "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if h, err := os.Hostname(); err == nil {
		machine = h
	}
	return name + "@" + machine
}
