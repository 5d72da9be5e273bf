package agent

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
)

// Textfile is the name of the metrics file in node_exporter's textfile directory.
const Textfile = "quorate.prom"

// Rules holds the Prometheus alerting rules, and Dashboard the Grafana dashboard.
var (
	//go:embed alerts.yaml
	Rules string
	//go:embed dashboard.json
	Dashboard string
)

// gauge is the name of a metric.
type gauge string

// help holds the HELP text of each gauge.
var help = map[gauge]string{}

func newGauge(name gauge, means string) gauge {
	help["quorate_"+name] = means
	return "quorate_" + name
}

var (
	lastRound = newGauge("keep_round_timestamp_seconds", "When the last run of the timer started on this host.")
	problems  = newGauge("keep_problems", "The number of tasks that failed in that run.")
	certEnd   = newGauge("certificate_end_timestamp_seconds",
		"When a certificate expires; for a server, the certificate that it presents.")
	certLife      = newGauge("certificate_life_seconds", "The total lifetime of a certificate.")
	caEnd         = newGauge("ca_end_timestamp_seconds", "When a CA certificate expires, or an outdated copy of it in a kubeconfig.")
	apiAnswers    = newGauge("api_answers", "Whether this host's API server listed the nodes.")
	nodeReady     = newGauge("node_ready", "Whether a node in the cluster file is Ready.")
	missing       = newGauge("host_missing", "Whether a host in the cluster file is missing from the cluster, as a node or as an etcd voter.")
	quorum        = newGauge("etcd_quorum", "Whether this host's etcd member served a request that needs quorum.")
	alarms        = newGauge("etcd_alarms", "How many alarms etcd has raised.")
	memberAnswers = newGauge("etcd_member_answers", "Whether an etcd member responded to this host.")
	memberBehind  = newGauge("etcd_member_behind_entries", "The number of Raft entries that a member has not applied yet.")
	dbSize        = newGauge("etcd_database_bytes", "The size of this host's database.")
	dbUsed        = newGauge("etcd_database_used_bytes", "The size of the part of the database that is in use.")
	dbQuota       = newGauge("etcd_quota_bytes", "The database size at which etcd rejects writes; reported by etcd 3.6 and later.")
	snapshotAt    = newGauge("snapshot_timestamp_seconds",
		"When this host took its newest verified snapshot in a location; 0 if there is none.")
	snapshotEvery = newGauge("snapshot_interval_seconds", "The configured interval between snapshots.")
	keysAt        = newGauge("backup_keys_timestamp_seconds", "When this host last uploaded the cluster's keys; 0 if it has not.")
	backupFails   = newGauge("backup_failures", "The number of snapshots and uploads that failed in the last run of the timer.")
	historyLag    = newGauge("history_lag_seconds",
		"How far the recorded history in a location was behind this host's etcd member in the last run of the timer.")
	recorderUp = newGauge("history_recorder_up", "Whether the history recorder on this host was running in the last run of the timer.")
)

// metrics holds each gauge's values, keyed by its formatted labels.
type metrics map[gauge]map[string]int64

// set records a value. labels alternates between names and values.
func (m metrics) set(g gauge, value int64, labels ...string) {
	own := ""
	for pair := range slices.Chunk(labels, 2) {
		own += fmt.Sprintf(",%s=%q", pair[0], pair[1])
	}
	if m[g] == nil {
		m[g] = map[string]int64{}
	}
	m[g][own] = value
}

func (m metrics) text(cluster, host string) (b []byte) {
	for _, g := range slices.Sorted(maps.Keys(m)) {
		b = fmt.Appendf(b, "# HELP %[1]s %[2]s\n# TYPE %[1]s gauge\n", g, help[g])
		for _, own := range slices.Sorted(maps.Keys(m[g])) {
			b = fmt.Appendf(b, "%s{cluster=%q,host=%q%s} %d\n", g, cluster, host, own, m[g][own])
		}
	}
	return b
}

func one(is bool) int64 {
	if is {
		return 1
	}
	return 0
}
