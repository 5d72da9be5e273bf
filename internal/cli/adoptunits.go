package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/adopt"
	"quorate.dev/quorate/internal/ops/adopt/units"
	"quorate.dev/quorate/internal/util/localfile"
)

// adoptUnitsDoc is the JSON output for a cluster of hand-written units: the report and the cluster file.
type adoptUnitsDoc struct {
	File string `json:"file"`
	units.Report
}

// findUnits inspects a control plane of hand-written units, and also returns the options for its cluster file.
func findUnits(ctx context.Context, o adopt.Options) (units.Cluster, units.Options) {
	var hosts []host.Host
	of := map[string]spec.Host{}
	for _, s := range o.Seeds {
		hosts = append(hosts, s.Host)
		of[s.Host.Name()] = spec.Host{Address: s.Address, SSH: s.SSH}
	}
	options := units.Options{Name: o.Name, SSH: o.SSH, Of: of, Now: o.Now, CAKey: o.CAKey, CAKeyFile: o.CAKeyFile}
	return units.Find(ctx, hosts, options.CAKey, o.Connect), options
}

// units reports on a control plane of hand-written units, and writes its cluster file if that is possible.
func (a *adopting) units(cmd *cobra.Command, o adopt.Options, by adopt.UnitsError) error {
	found, options := findUnits(cmd.Context(), o)
	file, refused := found.File(options)
	r := found.Report(file, refused)
	if err := a.keep(r.Text()); err != nil {
		return err
	}
	if a.form.json() {
		if err := a.form.print(cmd, "", "adoptUnits", adoptUnitsDoc{string(file), r}); err != nil {
			return err
		}
	} else {
		fmt.Fprint(cmd.ErrOrStderr(), r.Text())
	}
	if refused != nil {
		return fmt.Errorf("%w: %w, written by hand; no file was written because %w", errRefused, by, refused)
	}
	if a.form.json() {
		a.showFirstPlan(cmd, file)
		return nil
	}
	return a.writeResult(cmd, file)
}

// readCAKey reads the file that --ca-key names, if any.
func (a *adopting) readCAKey(o *adopt.Options) (err error) {
	if a.caKey == "" {
		return nil
	}
	if o.CAKey, err = localfile.ReadSecret(a.caKey); err == nil {
		o.CAKey = localfile.Text(o.CAKey)
		o.CAKeyFile, err = filepath.Abs(a.caKey)
	}
	if err != nil {
		return usageError{fmt.Errorf("--ca-key: %w", err)}
	}
	return nil
}
