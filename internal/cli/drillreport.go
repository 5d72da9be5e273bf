package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/cli/htmlreport"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/util/localfile"
)

// reportFiles holds the paths to which a report is written in addition to stdout.
type reportFiles struct{ html, junit string }

func htmlFlag(cmd *cobra.Command, to *string, what string) {
	cmd.Flags().StringVar(to, "html", "", "also write "+what+" to this file, as a self-contained HTML page")
}

func (r *reportFiles) flags(cmd *cobra.Command) {
	htmlFlag(cmd, &r.html, "the report")
	cmd.Flags().StringVar(&r.junit, "junit", "", "also write the report to this file, as JUnit XML")
}

// writeIfNamed writes the result of render to path, unless path is empty.
func writeIfNamed(path string, render func() ([]byte, error)) error {
	if path == "" {
		return nil
	}
	text, err := render()
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// show prints a report and writes its files. It returns errUnhealthy if a drill did not pass.
func (r reportFiles) show(cmd *cobra.Command, f form, report drill.Report, older *drill.Report) (err error) {
	if f.json() {
		err = emit(cmd, "drills", report)
	} else {
		_, err = fmt.Fprint(cmd.OutOrStdout(), report.Text(older))
	}
	err = errors.Join(err, writeIfNamed(r.junit, report.JUnit),
		writeIfNamed(r.html, func() ([]byte, error) { return htmlreport.Drills(report, older) }))
	if err == nil && !report.Passed() {
		return errUnhealthy
	}
	return err
}

// keepReport saves a report next to the cluster's journal.
func keepReport(about clusterAbout, report drill.Report) error {
	dir, err := about.dir()
	if err != nil {
		return err
	}
	text, err := document("drills", report)
	if err != nil {
		return err
	}
	return localfile.Replace(filepath.Join(dir, report.At.Format("drills-20060102T150405Z.json")), text, 0o600)
}

// readReport finds the drill report among the JSON documents in a file.
func readReport(path string) (*drill.Report, error) {
	text, err := localfile.Read(path, 64<<20)
	if err != nil {
		return nil, usageError{err}
	}
	for in := json.NewDecoder(bytes.NewReader(localfile.Text(text))); ; {
		var doc struct {
			Kind string
			drill.Report
		}
		if err := in.Decode(&doc); err != nil {
			return nil, usageError{fmt.Errorf("%s is not a drill report (%w); quorate drill report -o json writes one", path, err)}
		} else if doc.Kind == "drills" {
			return &doc.Report, nil
		}
	}
}

// lastReports returns the paths of the cluster's n newest reports, oldest first.
func (t *target) lastReports(cmd *cobra.Command, n int) (paths []string, err error) {
	file, _, err := t.read(cmd, spec.Check)
	if err != nil {
		return nil, err
	}
	dirs, err := chooseJournal(cmd, aboutCluster(file), "")
	if err != nil {
		return nil, err
	}
	names, _ := fs.Glob(os.DirFS(dirs[0]), "drills-*.json")
	if len(names) < n {
		return nil, fmt.Errorf("drill reports for %s on this machine: %d, but this needs %d; next: quorate drill run", file.Metadata.Name,
			len(names), n)
	}
	for _, name := range names[len(names)-n:] {
		paths = append(paths, filepath.Join(dirs[0], name))
	}
	return paths, nil
}

func drillReportCommand() *cobra.Command {
	var t target
	var f form
	var to reportFiles
	var compare bool
	cmd := &cobra.Command{Use: "report [[OLDER.json] REPORT.json]", Short: "Show drill results, or compare two reports",
		Example: "  quorate drill report -f prod.yaml --html drills.html\n  quorate drill report before.json after.json",
		Long:    "Show the latest report on this machine, or one written with -o json. Exits with 1 unless all drills passed.",
		Args:    cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, paths []string) (err error) {
			if len(paths) == 0 {
				paths, err = t.lastReports(cmd, 1+model.Ordinal(compare))
			}
			var report, older *drill.Report
			for i := 0; i < len(paths) && err == nil; i++ {
				older = report
				report, err = readReport(paths[i])
			}
			if err != nil {
				return err
			}
			return to.show(cmd, f, *report, older)
		}}
	t.flags(cmd)
	cmd.Flags().Lookup("accept-new").Hidden = true // this command connects to no host
	cmd.Flags().BoolVar(&compare, "compare", false, "compare the latest report with the previous one")
	f.flags(cmd, "")
	to.flags(cmd)
	return cmd
}
