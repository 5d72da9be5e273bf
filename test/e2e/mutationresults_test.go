//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"text/tabwriter"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// mutationRound is one line of the results.
type mutationRound struct {
	Seed         uint64                   `json:"seed,string"`
	Mutation     mutation                 `json:"mutation"`
	Harmful      bool                     `json:"harmful"`
	Failure      string                   `json:"failure,omitempty"` // what did not work
	JudgeSeconds float64                  `json:"judgeSeconds"`
	Before       commandReport            `json:"before"` // doctor, before the damage
	Commands     map[string]commandReport `json:"commands,omitempty"`
}

// advisesEmptyPlan reports whether doctor advised an apply that would do nothing.
func (r mutationRound) advisesEmptyPlan() bool {
	report, planned := r.Commands[planCommand]
	return planned && report.Exit == 0
}

type mutationResults struct {
	path   string
	rounds []mutationRound
}

func newMutationResults(t *testing.T, directory string) *mutationResults {
	if directory == "" {
		directory = testenv.Must(os.MkdirTemp("", "quorate-e2e-mutations-"))
	}
	testenv.Check(t, os.MkdirAll(directory, 0o700))

	r := &mutationResults{path: testenv.Must(filepath.Abs(filepath.Join(directory, filepath.Base(t.Name())+".jsonl")))}
	t.Logf("each round is appended to %s", r.path)
	return r
}

// add writes a round at once, so that an interrupted run keeps its results. It fails the test if doctor has missed harm, or
// advises an apply that would do nothing.
func (r *mutationResults) add(t *testing.T, round mutationRound) {
	r.rounds = append(r.rounds, round)

	f, err := os.OpenFile(r.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	testenv.Check(t, err)
	err = json.NewEncoder(f).Encode(round)
	testenv.Check(t, err, f.Close())

	if !round.Harmful {
		t.Logf("harmless, after %.0f s", round.JudgeSeconds)
		return
	}
	report := round.Commands[doctorCommand]
	t.Logf("harmful, after %.0f s: %s; noticed: %t, named: %t", round.JudgeSeconds, round.Failure, report.Noticed, report.Named)
	if round.advisesEmptyPlan() {
		t.Errorf("doctor advises an apply for %q, but the plan is empty:\n%s", round.Mutation, report.Output)
	}
	if !report.Noticed {
		t.Errorf("doctor did not notice %q, and exited with %d:\n%s\nQUORATE_SEED=%d %s_ROUNDS=1 repeats this round",
			round.Mutation, report.Exit, report.Output, round.Seed, mutationsVariable)
	}
}

// report logs the rates among the harmful mutations.
func (r *mutationResults) report(t *testing.T) {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "KIND\tROUNDS\tHARMFUL\tDOCTOR NOTICED\tNAMED\tWITH RECORD\tNAMED\t--HOST NOTICED\tNAMED\tOLD NOTICED\tNAMED\tSTATUS NOTICED")
	for _, kind := range lists.Set(mutationKinds) {
		ofKind := lists.Where(r.rounds, func(round mutationRound) bool { return round.Mutation.Kind == kind })
		fmt.Fprintln(table, mutationRatesRow(kind, ofKind))
	}
	fmt.Fprintln(table, mutationRatesRow("all", r.rounds))
	testenv.Check(t, table.Flush())

	earlyErrors := lists.Where(r.rounds, func(round mutationRound) bool { return round.Before.Noticed })
	fmt.Fprintf(&b, "rounds that began with a restart, because doctor still reported an error: %d\n", len(earlyErrors))
	t.Logf("the results are in %s\n%s", r.path, b.String())
}

func mutationRatesRow(title string, played []mutationRound) string {
	harmful := lists.Where(played, func(round mutationRound) bool { return round.Harmful })
	noticed := func(r commandReport) bool { return r.Noticed }
	named := func(r commandReport) bool { return r.Named }

	cells := []string{title, fmt.Sprint(len(played)), fmt.Sprint(len(harmful))}
	for _, command := range []string{doctorCommand, recordedCommand, hostDoctorCommand, oldDoctorCommand} {
		cells = append(cells, mutationRate(harmful, command, noticed), mutationRate(harmful, command, named))
	}
	cells = append(cells, mutationRate(harmful, statusCommand, noticed))
	return strings.Join(cells, "\t")
}

func mutationRate(harmful []mutationRound, command string, counts func(commandReport) bool) string {
	var reports []commandReport
	for _, round := range harmful {
		if report, ok := round.Commands[command]; ok {
			reports = append(reports, report)
		}
	}
	if len(reports) == 0 {
		return "-"
	}

	n := len(lists.Where(reports, counts))
	return fmt.Sprintf("%d (%d%%)", n, 100*n/len(reports))
}
