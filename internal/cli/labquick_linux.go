package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/ops/fetch"
)

// upQuickly creates a lab for the versions that this machine can get fastest, or for the versions and mirrors of a cluster file.
// It fetches the cluster's binaries while it builds the hosts.
func upQuickly(cmd *cobra.Command, o lab.Options, like *target) (l *lab.Lab, err error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	file := &spec.Cluster{}
	if like.file != "" {
		if file, _, err = like.read(cmd, spec.Check); err != nil {
			return nil, err
		}
	}
	g, ctx := errgroup.WithContext(cmd.Context())
	tell, chosen := artifact.Lines(o.Progress), make(chan artifact.Choice, 1)
	g.Go(func() error {
		defer close(chosen)
		choice, err := labVersions(ctx, store, o, like.file, file, tell)
		if err != nil {
			return err
		}
		o.Progress("Kubernetes " + choice.Version + ": " + choice.Why)
		v, err := artifact.Resolve(choice.Version, choice.Others)
		if err != nil {
			return err
		}
		src, err := like.fetcher(cmd, file).Source(cmp.Or(choice.Source, file.Spec.Artifacts.Source), store)
		if err != nil {
			return err
		}
		chosen <- choice
		need := artifact.Flavour("systemd", false)
		_, err = fetch.FromSource(ctx, src, v, spec.AMD64, need.Binaries, []artifact.Needed{need}, tell)
		return err
	})
	g.Go(func() error {
		err := lab.BuildImages(ctx, o)
		if err != nil {
			return err
		}
		if choice, ok := <-chosen; ok {
			o := o
			o.Kubernetes, o.Versions, o.Source = choice.Version, choice.Others, choice.Source
			l, err = lab.Up(ctx, o)
		}
		return err
	})
	err = g.Wait()
	return l, err
}

// labVersions returns the versions in the cluster file at path or, without one, those that are fastest to get for the lab's hosts.
func labVersions(ctx context.Context, store *artifact.Store, o lab.Options, path string, file *spec.Cluster,
	tell func(artifact.Event)) (artifact.Choice, error) {
	if path == "" {
		old := slices.ContainsFunc(o.OS, func(os string) bool { return strings.HasSuffix(os, "debian:11") })
		return artifact.QuickestForLab(ctx, store, artifact.Trust{}, !old, tell)
	}
	choice := artifact.Choice{Version: file.Spec.Kubernetes.Version, Why: "set in " + path, Others: file.Spec.Artifacts.Versions}
	if file.Spec.Artifacts.Source == artifact.Debian {
		choice.Source = artifact.Debian
	}
	return choice, nil
}
