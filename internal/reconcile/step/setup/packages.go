package setup

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// Packages installs the packages that the host needs from its distribution.
type Packages struct {
	precond.Host
	lacks model.Set[string] // the missing commands
}

func (s Packages) About() plan.About {
	names := lists.Map(s.lacks.List(), path.Base)
	return plan.About{Kind: "packages", Host: s.ID, Title: "install packages", Why: strings.Join(names, ", "), Limit: plan.DownloadLimit}
}

func (s Packages) Need(c model.Cluster) error { return s.Reach(c) }

func (s Packages) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Packages = model.Is(model.Set[string]{}) })
}

func (s Packages) Interim(*model.Cluster) {}

//go:embed packages.sh
var packagesScript string

// busyEvery is the interval between checks for a running package manager.
const busyEvery = 3 * time.Second

//go:embed install.sh
var installScript string

func (s Packages) Do(ctx context.Context, e remote.Env) error {
	lacks := e.Have.Hosts[s.ID].Packages.Or(model.Set[string]{})
	var debian, redhat []string
	for _, n := range e.Goal.NeedsOf(s.ID) {
		if lacks.Has(n.Command) {
			debian, redhat = append(debian, n.Debian), append(redhat, n.RedHat)
		}
	}
	text := e.Goal.Layout.Script(packagesScript)
	if err := alone(ctx, e, text); err != nil {
		return err
	}
	_, err := host.Output(ctx, e.Host, host.Script{What: "install " + strings.Join(debian, " "),
		Text: text + installScript, Unit: "packages",
		Args: []string{strings.Join(debian, " "), strings.Join(redhat, " "), strings.Join(lacks.List(), " "),
			e.Goal.Layout.Nginx.Stream, e.Goal.Layout.Nginx.Stream64}})
	if err != nil && lacks.Has(layout.PackagedContainerd) {
		return fmt.Errorf("%w; a kubelet before %s needs containerd 1.x: if the distribution has none, install containerd.io 1.6 or 1.7 from "+
			"Docker's repository, then apply again", err, release.CRIv1)
	}
	return err
}

// alone waits until no other process is using the package manager, as one often is in a new machine's first minutes, and tells the
// operator.
func alone(ctx context.Context, e remote.Env, text string) error {
	for output := ""; ; {
		who, err := host.Output(ctx, e.Host, host.Script{What: "check for a running package manager", Text: text + "\nbusy"})
		if who = strings.TrimSpace(who); err != nil || who == "" {
			return err
		}
		if who != output {
			output = who
			e.Say("%s: waiting for %s to finish before installing packages; no action is needed", e.Host.Name(), who)
		}
		if !wait.Sleep(ctx, busyEvery) {
			return host.Errorf(e.Host.Name(), "%s is still using the package manager: check what it is doing, then apply again: %w", who, ctx.Err())
		}
	}
}
