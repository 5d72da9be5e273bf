package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/check/doctor"
	"quorate.dev/quorate/internal/ops/adopt"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/plain"
)

// widen returns the diagnosis of a host's whole cluster, or else the host's own report with the reason why that is all.
func (o *oneHost) widen(cmd *cobra.Command, t *target, seed adopt.Seed, own doctor.Report) doctor.Report {
	fmt.Fprintf(cmd.ErrOrStderr(), "No fault was found on %s itself; looking for the rest of its cluster.\n", seed.Address)
	whole, err := o.diagnoseDiscovered(cmd, t, seed)

	switch {
	case errors.Is(err, adopt.ErrNoControlPlane):
		own.Skipped = append(own.Skipped, "the rest of the cluster was not checked; for that, pass a control plane node to --host")
		return own
	case errors.Is(err, adopt.ErrManaged):
		own.Skipped = append(own.Skipped, "the rest of the cluster was not checked: "+plain.Line(err.Error()))
		return own
	case err != nil:
		own.Unknown = append(own.Unknown, "the rest of the cluster: "+plain.Line(err.Error()))
		return own
	}

	whole.Notes = slices.Concat(whole.Notes, own.Notes,
		[]string{"this cluster was checked without a file; other commands need one, which `quorate adopt` writes"})
	return whole
}

// diagnoseDiscovered diagnoses the seed's cluster by the file that adopt would write.
func (o *oneHost) diagnoseDiscovered(cmd *cobra.Command, t *target, seed adopt.Seed) (doctor.Report, error) {
	cmd.SetContext(inspect.WithoutCache(cmd.Context()))
	options := adopt.Options{Seeds: []adopt.Seed{seed}, SSH: o.ssh, Now: time.Now()}
	options.Connect = t.reachDiscovered(cmd, o.ssh)
	text, err := discoverFile(cmd.Context(), options)
	if err != nil {
		return doctor.Report{}, err
	}

	t.file = discoveredFile
	t.text = text
	s, ob, err := t.observe(cmd, artifactNamesForDoctor)
	if err != nil {
		return doctor.Report{}, err
	}
	defer s.close()

	// Such a cluster has a file of its own, and advice that is based on another one could harm it.
	for _, id := range slices.Sorted(maps.Keys(ob.Facts)) {
		if cluster := ob.Facts[id].Marker; cluster != "" {
			return doctor.Report{}, fmt.Errorf("%s %w %q", id, adopt.ErrManaged, cluster)
		}
	}

	if ob, err = s.afterCrash(cmd.Context(), ob); err != nil {
		return doctor.Report{}, err
	}
	return s.diagnose(cmd, ob), nil
}

// discoverFile returns the cluster file that adopt would write.
func discoverFile(ctx context.Context, o adopt.Options) ([]byte, error) {
	survey, err := adopt.Inspect(ctx, o)
	if errors.As(err, &adopt.UnitsError{}) {
		found, options := findUnits(ctx, o)
		return found.File(options)
	}
	if err != nil {
		return nil, err
	}

	text, _, err := survey.Make()
	return text, err
}
