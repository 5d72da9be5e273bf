package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
)

// upQuickly makes a lab for the version of Kubernetes that this machine has
// soonest, or for the versions and mirrors of a cluster file, and gets
// what its cluster runs meanwhile.
func upQuickly(cmd *cobra.Command, o lab.Options, like *target) (l *lab.Lab, err error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	tell := func(e artifact.Event) {
		if e.What != "cached" && (e.What != "download" || e.N == 0) && (e.What != "build" || e.N%200 == 0) {
			o.Progress(fmt.Sprintf("binaries: %s: %s %s", e.Component, e.What, e.Text))
		}
	}
	ctx, file := cmd.Context(), &spec.Cluster{}
	var choice artifact.Choice
	if like.file == "" {
		choice, err = artifact.Quickest(ctx, store, artifact.Trust{}, tell)
	} else if file, _, err = like.read(cmd, spec.Check); err == nil {
		choice = artifact.Choice{Version: file.Spec.Kubernetes.Version, Why: "set in " + like.file, Others: file.Spec.Artifacts.Versions}
	}
	if err != nil {
		return nil, err
	}
	o.Progress(fmt.Sprintf("Kubernetes %s: %s", choice.Version, choice.Why))
	o.Kubernetes, o.Versions = choice.Version, choice.Others
	v, err := artifact.Resolve(choice.Version, choice.Others)
	if err != nil {
		return nil, err
	}
	src, err := like.sourceOf(file, cmp.Or(file.Spec.Artifacts.Source, "auto"), store)
	if err != nil {
		return nil, err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		need := artifact.Flavour("systemd", false)
		_, err := bring(ctx, src, v, spec.AMD64, need.Binaries, []artifact.Needed{need}, tell)
		return err
	})
	g.Go(func() error {
		l, err = lab.Up(ctx, o)
		return err
	})
	err = g.Wait()
	return l, err
}
