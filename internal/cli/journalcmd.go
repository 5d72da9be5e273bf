package cli

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/cli/htmlreport"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
)

func journalCommand() *cobra.Command {
	var t target
	var n int
	var f form
	var id, html, run string
	cmd := &cobra.Command{
		Use: "journal", Example: "  quorate journal -f prod.yaml -n 30\n  quorate journal -f prod.yaml --id 3f9a0c51d2e4",
		Short: "Show what was done to the cluster from this machine",
		Long: `Show what quorate did: when, who ran it, from where, and with which file. No host is queried.
Clusters are identified by ID: if several have the name in the file, it shows the one that
most recently had these hosts, and lists the others.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			file, _, err := t.read(cmd, spec.Check)
			if err != nil {
				return err
			}
			dirs, err := chooseJournal(cmd, aboutCluster(file), id)
			if err != nil {
				return err
			}
			show := journalText
			if f.json() {
				show = func(l string) string { return l }
			}
			lines, err := lastLines(n, show, journalFiles(dirs)...)
			if err != nil {
				return err
			}
			if len(lines) == 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "nothing has been done to the cluster %s from this machine yet\n", file.Metadata.Name)
			}
			for _, l := range lines {
				fmt.Fprintln(cmd.OutOrStdout(), l)
			}
			return writeIfNamed(html, func() ([]byte, error) { return runPage(journalFiles(dirs), run) })
		},
	}
	t.flags(cmd)
	cmd.Flags().Lookup("accept-new").Hidden = true // this command connects to no host
	cmd.Flags().IntVarP(&n, "lines", "n", 50, "how many of the most recent lines to show")
	cmd.Flags().StringVar(&id, "id", "", "the cluster to show, by a prefix of its ID")
	htmlFlag(cmd, &html, "a timeline of the last run")
	cmd.Flags().StringVar(&run, "run", "", "the ID of the run for --html, as shown in the journal")
	f.flags(cmd, "(one event per line)")
	return cmd
}

// chooseJournal returns the directory of a cluster's journal, and the one for attempts from before the cluster had a CA.
func chooseJournal(cmd *cobra.Command, about clusterAbout, id string) (dirs []string, err error) {
	all, err := about.journals()
	if err != nil {
		return nil, fmt.Errorf("read the journal: %w", err)
	}
	var others []string
	for _, k := range all {
		if len(dirs) == 0 && (id == "" && k.about.shares(about) || id != "" && strings.HasPrefix(k.about.ID, id)) {
			dirs = append(dirs, k.dir)
		} else {
			others = append(others, fmt.Sprintf("%s (%s)", k.about.id(), k.last.Local().Format("2006-01-02")))
		}
	}
	if len(others) > 0 && id == "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: other clusters named %s have journals here; choose one with --id: %s\n", about.Name,
			strings.Join(others, ", "))
	}
	if id != "" && len(dirs) == 0 {
		return nil, usageError{fmt.Errorf("--id %s: no journal of a cluster %s has that ID; available: %s", id, about.Name,
			strings.Join(others, ", "))}
	}
	if id == "" {
		pending, err := about.dir() // about has no ID here
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, pending)
	}
	return dirs, nil
}

// journalText formats a journal entry as a line of text, or returns "" if there is nothing to show.
func journalText(line string) string {
	var e entry
	if json.Unmarshal([]byte(line), &e) != nil {
		return line
	}
	text := lineOf(e.Event)
	if text == "" {
		return ""
	}
	if e.Event.Kind == runBegin {
		text += ", " + e.origin.String()
	}
	return fmt.Sprintf("%s %s %s", e.Event.At.Local().Format("2006-01-02 15:04:05"), e.Event.Run, text)
}

// lastLines passes each line of the files through show, and returns the last n non-empty results. It skips missing files.
func lastLines(n int, show func(string) string, paths ...string) ([]string, error) {
	var out []string
	n = max(n, 0)
	for _, p := range paths {
		f, err := os.Open(p)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read the journal: %w", err)
		}
		s := bufio.NewScanner(f)
		s.Buffer(nil, journalMax)
		for s.Scan() {
			if l := show(s.Text()); l != "" {
				out = append(out, l)
			}
			if len(out) > 2*n+1000 {
				out = append([]string{}, out[len(out)-n:]...)
			}
		}
		f.Close()
		if err := s.Err(); err != nil {
			return nil, fmt.Errorf("read the journal: %w", err)
		}
	}
	return out[max(0, len(out)-n):], nil
}

func journalFiles(dirs []string) (paths []string) {
	for _, dir := range dirs {
		paths = append(paths, filepath.Join(dir, journalName+".1"), filepath.Join(dir, journalName))
	}
	return paths
}

// runPage renders the timeline of a run, or of the latest run if run is "".
func runPage(paths []string, run string) ([]byte, error) {
	var events []engine.Event
	var by, ended string
	_, err := lastLines(0, func(line string) string {
		var e entry
		if json.Unmarshal([]byte(line), &e) != nil {
			return ""
		}
		if e.Event.Kind == runBegin && (run == "" || strings.EqualFold(run, e.Event.Run)) {
			events, by, ended = []engine.Event{e.Event}, e.origin.String(), "the journal does not record the end of this run"
		} else if len(events) > 0 && e.Event.Run == events[0].Run {
			if events = append(events, e.Event); e.Event.Kind == runEnd {
				ended = cmp.Or(e.Event.Err, "done")
			}
		}
		return ""
	}, paths...)
	if err != nil || len(events) == 0 {
		return nil, cmp.Or[error](err, usageError{errors.New("--html: the journal has no such run")})
	}
	return htmlreport.Run(events, by, ended)
}
