package agent

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func wantBackupFailures(t *testing.T, stored []byte, want ...string) {
	t.Helper()
	var r Report
	if err := json.Unmarshal(stored, &r); err != nil {
		t.Fatal(err)
	}

	if got := r.BackupFailures(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBackupFailuresDoNotDependOnWording(t *testing.T) {
	r := round{report: Report{BackupProblems: []string{}}}
	r.try("upload metrics", errors.New("refused"))
	r.tryBackup("copy the data", errBusy)
	wantBackupFailures(t, testenv.Must(json.Marshal(r.report)))

	r.tryBackup("copy the data", errors.New("refused"))
	wantBackupFailures(t, testenv.Must(json.Marshal(r.report)), "could not copy the data: refused")
}

func TestBackupFailuresOfAnOlderTimer(t *testing.T) {
	stored := `{"problems":["could not query its API server: refused","could not save a snapshot: refused"]}`
	wantBackupFailures(t, []byte(stored), "could not save a snapshot: refused")
}
