package cli

import (
	"cmp"
	"slices"
	"strings"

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
	tell := artifact.Lines(o.Progress)
	ctx, file := cmd.Context(), &spec.Cluster{}
	var choice artifact.Choice
	if like.file == "" {
		old := slices.ContainsFunc(o.OS, func(os string) bool { return strings.HasSuffix(os, "debian:11") })
		choice, err = artifact.QuickestForLab(ctx, store, artifact.Trust{}, !old, tell)
	} else if file, _, err = like.read(cmd, spec.Check); err == nil {
		choice = artifact.Choice{Version: file.Spec.Kubernetes.Version, Why: "set in " + like.file, Others: file.Spec.Artifacts.Versions}
		if file.Spec.Artifacts.Source == artifact.Debian {
			o.Source = artifact.Debian
		}
	}
	if err != nil {
		return nil, err
	}
	for _, line := range choice.Explain() {
		o.Progress(line)
	}
	o.Kubernetes, o.Versions, o.Source = choice.Version, choice.Others, cmp.Or(o.Source, choice.Source)
	v, err := artifact.Resolve(choice.Version, choice.Others)
	if err != nil {
		return nil, err
	}
	src, err := like.sourceOf(file, cmp.Or(o.Source, file.Spec.Artifacts.Source), store)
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
