// Package leave removes quorate's own additions from an adopted cluster, which keeps running. It restarts nothing, and so does not use
// the reconcile loop. It goes by what the hosts have rather than by the file, so that people can replace a dependency manually.
package leave

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/step/timer"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

var (
	//go:embed survey.sh
	surveyScript string
	//go:embed remove.sh
	removeScript string
)

// scriptTime is the timeout for a script on one host.
const scriptTime = 5 * time.Minute

// Item is a file on a host, or an object in the API.
type Item struct {
	Host string `json:"host"` // "" for an object
	What string `json:"what"`
}

// Plan is what leaving a cluster would do.
type Plan struct {
	Remove  []Item       `json:"remove"`
	Keep    []Item       `json:"keep"`
	Blocked finding.List `json:"blocked"`

	layout  layout.Layout
	hosts   []host.Host // those with something to remove
	api     *kubeapi.Client
	objects []kubeapi.Addition
}

// Make observes the cluster, and lists what quorate has added and what depends on it.
func Make(ctx context.Context, e *engine.Engine, hosts map[model.HostID]host.Host) (*Plan, error) {
	ob, err := e.Observe(ctx)
	if err != nil {
		return nil, err
	}
	p := &Plan{Remove: []Item{}, Keep: []Item{}, Blocked: finding.List{}, layout: ob.Goal.Layout}
	p.checkCluster(ob)
	p.review(ctx, apply.Operation{Engine: e, Hosts: hosts}, ob)
	if len(p.Blocked) > 0 {
		return p, nil
	}
	all := lists.Map(ob.Goal.File.SSHHosts(), func(h spec.Host) host.Host { return hosts[model.HostID(h.Name)] })
	surveys, err := p.run(ctx, all, "list quorate's files", surveyScript)
	if err != nil {
		return nil, err
	}
	for i, h := range all {
		if ob.Facts[model.HostID(h.Name())].Ours() {
			p.block(h.Name(), "quorate set up this node, whose kubelet runs from "+p.layout.Own.BinDir, replaceNode)
			continue
		}
		p.addHost(ob.Goal.File, h.Name(), surveys[i])
		if slices.ContainsFunc(p.Remove, func(it Item) bool { return it.Host == h.Name() }) {
			p.hosts = append(p.hosts, h)
		}
	}
	if p.api, err = e.API(ctx, ob); err != nil {
		return nil, err
	}
	return p, p.addObjects(ctx, ob)
}

// run runs a script on hosts in parallel. A failure on one does not stop the others.
func (p *Plan) run(ctx context.Context, on []host.Host, what, script string) ([]string, error) {
	out, errs := make([]string, len(on)), make([]error, len(on))
	host.Each(on, func(i int, h host.Host) {
		ctx, cancel := host.WithLimit(ctx, scriptTime)
		defer cancel()
		out[i], errs[i] = host.Output(ctx, h, host.Script{What: what, Text: p.layout.Script(script), Args: []string{goal.HostsPath}})
	})
	return out, errors.Join(errs...)
}

// Apply carries out a plan that is not blocked. The caller holds the cluster lock.
func (p *Plan) Apply(ctx context.Context) error {
	for _, o := range p.objects {
		if err := p.api.RemoveAddition(ctx, o); err != nil {
			return err
		}
	}
	_, err := p.run(ctx, p.hosts, "remove quorate's files", timer.Script+removeScript)
	return err
}

// Text formats the plan.
func (p *Plan) Text() string {
	if len(p.Blocked) > 0 {
		return finding.Text(p.Blocked)
	}
	if len(p.Remove) == 0 {
		return section("Keep", p.Keep) + "nothing to remove\n"
	}
	text := section("Remove", p.Remove) + section("Keep", p.Keep) +
		"No component restarts. Changes to the cluster's versions, flags, certificates and add-ons stay.\n" +
		"Administrators' kubeconfigs from `quorate kubeconfig` may lose their access: use the cluster's own, such as admin.conf.\n"
	if slices.ContainsFunc(p.Remove, func(it Item) bool { return it.What == p.layout.Own.Keep.Timer }) {
		text += "Scheduled certificate renewal, snapshots and backups end: set up your own. Existing snapshots and backups stay.\n"
	}
	return text
}

func section(title string, items []Item) (text string) {
	var hosts lists.Groups[string, string]
	for _, it := range items {
		hosts.Add(it.What, it.Host)
		text = title + ":\n"
	}
	for what, on := range hosts.All() {
		text += fmt.Sprintf("  %s\n", strings.TrimPrefix(lists.Abridge(on, ", ", 5)+": "+what, ": "))
	}
	return text
}
