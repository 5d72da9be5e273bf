package layout

// Keep is where the timer of quorate keep lies, and what it writes.
type Keep struct {
	Binary, Service, Timer string
	Config                 string
	Credentials            string // of the storage that gets snapshots
	Exported               string // names the copy of Metrics in node_exporter's folder
	Report                 string
	Metrics                string // in memory, so that a full disk does not hide itself
	CA                     string // of the storage that gets snapshots

	// For complete backups:
	BackupCredentials, BackupCA string
	ClusterFile                 string // the applied cluster file and the files that it names, on a control plane node
	Uploads                     string // what the timer has uploaded, and has yet to

	// For the history of etcd:
	Recorder string // the unit
	History  string // the directory of the segments
	Recorded string // the recorder's report
}

func keepIn(config, programs, state string) Keep {
	const unit = UnitDir + "/quorate-keep"
	return Keep{Binary: programs + "/quorate", Service: unit + ".service", Timer: unit + ".timer", Config: config + "/keep.json",
		Credentials: config + "/keep-s3", Exported: config + "/keep-textfile", Report: state + "/keep.json",
		Metrics: "/run/quorate-keep/quorate.prom", CA: config + "/keep-s3-ca.crt",
		BackupCredentials: config + "/backup-s3", BackupCA: config + "/backup-s3-ca.crt", ClusterFile: config + "/backup-files.json",
		Uploads:  state + "/uploads.json",
		Recorder: UnitDir + "/quorate-history.service", History: state + "/history", Recorded: "/run/quorate-history/report.json"}
}
