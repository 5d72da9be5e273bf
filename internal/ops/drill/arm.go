package drill

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

//go:embed fault.sh
var faultScript string

const (
	// beat is the interval between heartbeats to a host. A host undoes its faults if it gets none for the duration silence.
	beat, silence = 2 * time.Second, 10 * time.Second
	// longest is the maximum duration of a fault.
	longest   = 10 * time.Minute
	hostLimit = 30 * time.Second
)

//go:embed arm.sh
var armScript string

//go:embed undo.sh
var undoScript string

func (r *Runner) sh(ctx context.Context, id model.HostID, what, text string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, hostLimit)
	defer cancel()
	return host.Output(ctx, r.Hosts[id], host.Script{What: what, Text: goal.LayoutOf(r.File).Script(text), Args: args})
}

// script returns a fault's script, as it is stored on the host.
func (setup *Setup) script(f Fault, id string) string {
	at, facts := setup.Goal.LayoutOn(f.Host), setup.Facts[f.Host]
	set := map[string][]string{"ACTION": {string(f.Action)}, "ID": {id}, "SILENCE": {fmt.Sprint(silence.Seconds())},
		"DEVICE": {facts.Interfaces[setup.Have.Hosts[f.Host].Address]}, "UNIT": nil, "UNITS": nil, "PID": nil, "PODS": nil, "ALL": nil,
		"PEERS": nil, "VIP": nil}
	for v := range model.NumComponents {
		if is := facts.Services[v]; is.Up && !is.Pod {
			set["UNITS"] = append(set["UNITS"], at.Service(v))
		}
	}
	for _, other := range f.From {
		n := setup.Goal.Hosts[other].Node
		set["PEERS"] = append(set["PEERS"], n.Address, n.SecondAddress, n.PodCIDR, n.SecondPodCIDR)
	}
	switch {
	case f.Action == Cut:
		set["VIP"] = []string{setup.Goal.File.Spec.VIPAddress()}
	case f.Of == coreDNS:
		set["PODS"] = setup.DNS[f.Host]
	case f.Of != wholeHost:
		set["PID"] = []string{strconv.Itoa(facts.Services[f.Of].PID)}
		if !f.Pod {
			set["UNIT"] = []string{at.Service(f.Of)}
		}
		if f.Of == model.Nginx || f.Of == model.HAProxy {
			set["ALL"] = []string{"yes"}
		}
	}
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(set)) {
		fmt.Fprintf(&b, "%s='%s'\n", name, strings.ReplaceAll(strings.Join(set[name], " "), "'", `'\''`))
	}
	return b.String() + at.Script(faultScript)
}

// hold injects a fault, calls made, and keeps the fault active until ctx ends. After an error, the fault may not be active.
func (r *Runner) hold(ctx context.Context, setup *Setup, f Fault, made func()) error {
	if r.Benchmark != nil && r.Benchmark.Hold != nil {
		return r.Benchmark.Hold(ctx, f.Host, made)
	}
	whole := context.WithoutCancel(ctx) // a cancelled injection could take effect after its undo
	switch f.Action {
	case PowerOff:
		return r.holdOff(ctx, f.Host, made)
	case Reboot:
		_, err := r.sh(whole, f.Host, "reboot", `systemd-run -q --collect --on-active=0.2 --timer-property=AccuracySec=10ms systemctl reboot`)
		if err == nil {
			made()
		}
		return err
	}
	id := strings.ToLower(rand.Text()[:8])
	if _, err := r.sh(whole, f.Host, "inject the fault", armScript, id, setup.script(f, id),
		fmt.Sprint((longest + hostLimit).Seconds())); err != nil {
		return err
	}
	made()
	for wait.Sleep(ctx, beat) {
		_, err := r.sh(ctx, f.Host, "hold the fault", `echo >"$AT_FAULTS/$1/alive"`, id)
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// undo reverts the faults on the given hosts, and powers on any host for which one of them has a marker file.
func (r *Runner) undo(ctx context.Context, ids []model.HostID) (did []string, err error) {
	output, errs := make([]string, len(ids)), make([]error, len(ids))
	host.Each(ids, func(i int, id model.HostID) { output[i], errs[i] = r.sh(ctx, id, "undo faults", undoScript) })
	for i, id := range ids {
		for line := range strings.Lines(output[i]) {
			word, what, _ := strings.Cut(strings.TrimSpace(line), " ")
			if word == "undid" {
				did = append(did, fmt.Sprintf("%s: undid %s", id, what))
			} else if err := r.powerOn(ctx, model.HostID(what), id); err != nil {
				errs[i] = err
			} else if did = append(did, what+": ran the power-on command"); slices.Contains(ids, model.HostID(what)) {
				errs[slices.Index(ids, model.HostID(what))] = nil // no fault survives a boot
			}
		}
	}
	return did, errors.Join(errs...)
}

// Undo removes everything that any drill has left on the hosts and in the cluster, and reports what it found.
func (r *Runner) Undo(ctx context.Context) (did []string, err error) {
	did, err = r.undo(ctx, lists.Map(r.File.SSHHosts(), func(h spec.Host) model.HostID { return model.HostID(h.Name) }))
	n, left := r.Cleanup(ctx)
	if n > 0 {
		did = append(did, fmt.Sprintf("removed %d probe objects", n))
	}
	return did, errors.Join(err, left)
}
