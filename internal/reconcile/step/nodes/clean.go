package nodes

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/timer"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed clean.sh
var cleanText string

//go:embed cleanfound.sh
var cleanAdoptedText string

//go:embed cleanetcd.sh
var cleanEtcdText string

//go:embed cleanplugin.sh
var cleanPluginText string

//go:embed cleanipvs.sh
var cleanIPVSText string

//go:embed cleandirs.sh
var cleanDirsText string

//go:embed cleanothers.sh
var cleanOthersText string

//go:embed cleanpulls.sh
var cleanPullsText string

//go:embed cleankeys.sh
var cleanKeysText string

//go:embed cleanshared.sh
var cleanSharedText string

//go:embed cleanunits.sh
var cleanUnitsText string

// cleanUnit is the unit name that both stopping and cleaning a host use, so that a second run waits for the first.
const cleanUnit = "clean"

func cleanOwn() string     { return "found=\n" + cleanWith("") }
func cleanAdopted() string { return "found=yes\n" + cleanWith(cleanKeysText+cleanAdoptedText) }
func cleanUnits() string {
	functions := timer.Script + cleanOthersText + cleanPullsText + cleanKeysText + cleanSharedText
	return functions + strings.Replace(cleanUnitsText, "@FENCE@\n", DropFenceUnit, 1)
}

// cleanWith returns clean.sh with an extra part, and with the commands that remove the pod network's state from the kernel.
func cleanWith(part string) string {
	var b strings.Builder
	for _, argv := range component.PodNetworkLeftovers() {
		fmt.Fprintf(&b, "%s 2>/dev/null\n", strings.Join(argv, " "))
	}
	functions := service.Runtime + cleanDirsText + cleanOthersText + cleanPluginText + cleanIPVSText + cleanPullsText + part
	return timer.Script + strings.NewReplacer("@LEFTOVERS@\n", b.String(), "@FOUND@\n", functions,
		"@KUBE_VIP@", run.ReleaseKubeVIPScript, "@FENCE@\n", DropFenceUnit, "@DOCKERSHIM@", service.DockershimState).Replace(cleanText)
}

// Swept is the result of cleaning up a host.
type Swept struct {
	Kept string   // the directory with the backup of SweptFiles; "" if there was nothing to back up
	Gone []string // what was permanently destroyed
	Left []string // what was not removed, and why
}

// SweptFiles describes what a cleanup backs up.
const SweptFiles = "keys, etcd data and configuration"

// Sweep removes everything that quorate installed on a host for a cluster or, on an adopted host, the cluster's state. It can be repeated
// after any interruption, and refuses a host of another cluster. The result is valid even if there is an error.
func Sweep(ctx context.Context, h host.Host, at layout.Layout, cluster, podCIDR string, of model.Origin) (Swept, error) {
	return clean(ctx, h, at, cluster, podCIDR, of, inventory.Inventory{}, "clean")
}

// clean runs the cleanup script. mustGo lists what to destroy rather than back up: the digests of the cluster's key files, and the word
// "data".
func clean(ctx context.Context, h host.Host, at layout.Layout, cluster, podCIDR string, of model.Origin, inv inventory.Inventory,
	mode string, mustGo ...string) (Swept, error) {
	text := "POD_CIDRS='" + strings.Join(lists.Map(spec.Ranges(podCIDR), netip.Prefix.String), " ") + "'\n"
	if at.Origins.Adopted() {
		text += secretVariables(inv)
	}
	return runCleanup(ctx, h, at, text+cleanScript(at, of), cluster, mode, mustGo)
}

func runCleanup(ctx context.Context, h host.Host, at layout.Layout, text, cluster, mode string, mustGo []string) (Swept, error) {
	output, err := host.Output(ctx, h, host.Script{What: mode, Text: text, Args: append([]string{cluster, mode}, mustGo...),
		Unit: cleanUnit, Data: []string{at.Etcd.Data}})
	var out Swept
	for _, l := range strings.Split(output, "\n") {
		if place, ok := strings.CutPrefix(l, "kept "); ok {
			out.Kept = place
		} else if what, ok := strings.CutPrefix(l, "left "); ok {
			out.Left = append(out.Left, what)
		} else if what, ok := strings.CutPrefix(l, "destroyed "); ok {
			out.Gone = append(out.Gone, what)
		}
	}
	if exit, is := errors.AsType[*host.ExitError](err); is && strings.TrimSpace(exit.Stderr) != "" {
		err = host.Errorf(h.Name(), "%s", strings.TrimSpace(exit.Stderr)) // the script's message is enough
	}
	return out, err
}

// Do implements Action. It stops the pods along with the services, or they would keep running while their replacements start.
func (s Stop) Do(ctx context.Context, e remote.Env) error { return cleanHost(ctx, e, "stop") }

func (s Clean) Do(ctx context.Context, e remote.Env) error {
	mustGo, err := s.toDestroy(ctx, e)
	if err != nil {
		return err
	}
	return cleanHost(ctx, e, "clean", mustGo...)
}

func (s Clean) toDestroy(ctx context.Context, e remote.Env) ([]string, error) {
	if s.Keep {
		return nil, nil
	}
	return s.seenElsewhere(ctx, e)
}

func cleanHost(ctx context.Context, e remote.Env, mode string, mustGo ...string) error {
	swept, err := clean(ctx, e.Host, e.Goal.Layout, e.Goal.Want.Name, e.Goal.File.Spec.Network.PodCIDR,
		e.Have.Hosts[e.ID()].Origin, e.Inventory(), mode, mustGo...)
	swept.report(e, mustGo)
	return err
}

func (swept Swept) report(e remote.Env, mustGo []string) {
	switch {
	case swept.Kept == "":
	case len(mustGo) > 0:
		e.Keep("certificates and configuration", swept.Kept)
	default:
		e.Keep(SweptFiles, swept.Kept)
	}
	for _, l := range swept.Gone {
		e.Say("%s: destroyed %s", e.ID(), l)
	}
	for _, l := range swept.Left {
		e.Say("%s: left in place: %s", e.ID(), l)
	}
}

// cleanScript returns a host's cleanup script.
func cleanScript(at layout.Layout, of model.Origin) string {
	etcdUnit := "stop_etcd_unit() { :; }\nback_up_etcd_unit() { :; }\n"
	if at.Origins.EtcdBesidePods() {
		etcdUnit = cleanEtcdText
	}
	switch {
	case at.Origins.Cloned(model.Kubelet): // also on a cloned host, which is like its original
		return at.Script(etcdUnit + cleanUnits())
	case of.Found():
		return at.Script(etcdUnit + cleanAdopted())
	}
	return at.Script(etcdUnit + cleanOwn())
}

// DropFenceUnit is a script that removes the unit that loads the fence at boot, and the fence's iptables rules.
var DropFenceUnit = host.OldHost + service.Iptables + `[ ! -e $AT_FENCE_UNIT ] || ! old_host || delete_rules quorate-etcd
[ ! -s $AT_FENCE_UNIT ] || systemctl disable -q --no-reload ${AT_FENCE_UNIT##*/}
rm -f $AT_FENCE_UNIT
`
