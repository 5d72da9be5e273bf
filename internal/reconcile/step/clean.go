package step

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/render/component"
)

//go:embed clean.sh
var cleanText string

//go:embed cleanfound.sh
var cleanFoundText string

//go:embed cleanetcd.sh
var cleanEtcdText string

//go:embed cleanplugin.sh
var cleanPluginText string

//go:embed cleanunits.sh
var cleanUnitsText string

// cleanUnit is the one name under which hosts are stopped and cleaned: a
// second run waits for the first.
const cleanUnit = "clean"

func cleanOwn() string   { return "found=\n" + cleanWith("") }
func cleanFound() string { return "found=yes\n" + cleanWith(cleanFoundText) }
func cleanUnits() string { return keeperText + cleanUnitsText }

// cleanWith is clean.sh with one more part, and with what the pod network leaves in the kernel.
func cleanWith(part string) string {
	var b strings.Builder
	for _, argv := range component.PodNetworkLeftovers() {
		fmt.Fprintf(&b, "%s 2>/dev/null\n", strings.Join(argv, " "))
	}
	return keeperText + strings.NewReplacer("@LEFTOVERS@\n", b.String(), "@FOUND@\n", cleanPluginText+part).Replace(cleanText)
}

// Swept is what is left of quorate on a host that was cleaned.
type Swept struct {
	Kept string   // the folder with SweptFiles; "": there was nothing to keep
	Gone []string // what was destroyed: for good, unlike all else
	Left []string // what was not removed, and why
}

// SweptFiles is what a clean-up keeps.
const SweptFiles = "keys, etcd data and configuration"

// Sweep takes everything off a host that quorate put there for a cluster, and off
// one that others have set up what the cluster did. It can be repeated
// after any interruption, and a host of another cluster is refused. What was kept
// and left is returned beside an error, too.
func Sweep(ctx context.Context, h host.Host, at layout.Layout, cluster string, of model.Origin) (Swept, error) {
	return clean(ctx, h, at, cluster, of, "clean")
}

// clean runs the script. mustGo is what the host may not keep: digests of the
// cluster's files, and the word "data".
func clean(ctx context.Context, h host.Host, at layout.Layout, cluster string, of model.Origin, mode string, mustGo ...string) (Swept,
	error) {
	said, err := host.Output(ctx, h, host.Script{What: mode, Text: cleanScript(at, of), Args: append([]string{cluster, mode}, mustGo...),
		Unit: cleanUnit, Data: []string{at.Etcd.Data}})
	var out Swept
	for _, l := range strings.Split(said, "\n") {
		if place, ok := strings.CutPrefix(l, "kept "); ok {
			out.Kept = place
		} else if what, ok := strings.CutPrefix(l, "left "); ok {
			out.Left = append(out.Left, what)
		} else if what, ok := strings.CutPrefix(l, "destroyed "); ok {
			out.Gone = append(out.Gone, what)
		}
	}
	if exit, is := errors.AsType[*host.ExitError](err); is && strings.TrimSpace(exit.Stderr) != "" {
		err = host.Errorf(h.Name(), "%s", strings.TrimSpace(exit.Stderr)) // the script's own words suffice
	}
	return out, err
}

// Do implements Action: pods end with the services, or they would run on while
// others take their place.
func (s Stop) Do(ctx context.Context, e Env) error { return s.sweep(ctx, e, "stop") }

func (s Clean) Do(ctx context.Context, e Env) error {
	if s.Keep {
		return s.sweep(ctx, e, "clean")
	}
	mustGo, err := s.seenElsewhere(ctx, e)
	if err != nil {
		return err
	}
	return s.sweep(ctx, e, "clean", mustGo...)
}

func (o on) sweep(ctx context.Context, e Env, mode string, mustGo ...string) error {
	swept, err := clean(ctx, e.Host, e.Goal.Layout, e.Goal.Want.Name, e.Have.Hosts[o.ID].Origin, mode, mustGo...)
	switch {
	case swept.Kept == "":
	case len(mustGo) > 0:
		e.Keep("certificates and configuration", swept.Kept)
	default:
		e.Keep(SweptFiles, swept.Kept)
	}
	for _, l := range swept.Gone {
		e.Say("%s: destroyed %s", o.ID, l)
	}
	for _, l := range swept.Left {
		e.Say("%s: left in place: %s", o.ID, l)
	}
	return err
}
