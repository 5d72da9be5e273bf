package agent

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestQueriesNameOurMetrics(t *testing.T) {
	if !json.Valid([]byte(Dashboard)) {
		t.Error("the dashboard is no JSON")
	}
	for _, name := range regexp.MustCompile(`quorate_\w+`).FindAllString(Rules+Dashboard, -1) {
		if help[gauge(name)] == "" {
			t.Errorf("nothing writes %s", name)
		}
	}
}

// TestAlerts uses promtool to check that each fault fires its own alert and no other.
func TestAlerts(t *testing.T) {
	testenv.Binary(t, "promtool")
	well := map[gauge]int64{lastRound: 3600, problems: 0, certEnd: 1e6, certLife: 3e6, caEnd: 1e8,
		apiAnswers: 1, nodeReady: 1, missing: 0, quorum: 1,
		alarms: 0, memberAnswers: 1, memberBehind: 3, dbSize: 10, dbQuota: 100, snapshotAt: 3000, snapshotEvery: 600,
		backupFails: 0, keysAt: 3000, recorderUp: 1, historyLag: 25}
	faults := map[string]struct {
		gauge
		value int64
	}{"NoQuorum": {quorum, 0}, "MemberSilent": {memberAnswers, 0}, "MemberBehind": {memberBehind, 5000}, "EtcdAlarm": {alarms, 1},
		"DatabaseNearQuota": {dbSize, 90}, "APIServerSilent": {apiAnswers, 0}, "HostMissing": {missing, 1}, "NodeNotReady": {nodeReady, 0},
		"CertificateEnds": {certEnd, 1e5}, "CertificateNotRenewed": {certEnd, 6e5}, "CAExpires": {caEnd, 1e7}, "CAExpiresSoon": {caEnd, 1e6},
		"SnapshotOld": {snapshotAt, 0}, "KeepFails": {problems, 1}, "KeepSilent": {lastRound, 60},
		"BackupFails": {backupFails, 1}, "BackupKeysOld": {keysAt, 0}, "RecorderDown": {recorderUp, 0}, "HistoryBehind": {historyLag, 300}}
	if n := strings.Count(Rules, "- alert:"); n != len(faults) {
		t.Errorf("%d alerts, and %d are tried", n, len(faults))
	}
	dir := t.TempDir()
	text := "rule_files: [" + testenv.WriteFile(t, dir+"/rules.yaml", Rules, 0o600) + "]\ntests:\n"
	for alert, fault := range faults {
		text += fmt.Sprintf(`- interval: 1m
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 1h
    exp_samples: [{labels: '{alertname="Quorate%s"}', value: 1}]
  input_series:
`, alert)
		for g, value := range well {
			if g == fault.gauge {
				value = fault.value
			}
			text += fmt.Sprintf("  - {series: '%s{cluster=\"prod\",host=\"cp1\"}', values: %d+0x60}\n", g, value)
		}
	}
	if out, err := exec.Command("promtool", "test", "rules", testenv.WriteFile(t, dir+"/test.yaml", text,
		0o600)).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
