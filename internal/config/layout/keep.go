package layout

// Keep holds the paths of the maintenance timer and of the files that it writes.
type Keep struct {
	Binary, Service, Timer string
	Config                 string
	Credentials            string // for the snapshot storage
	Exported               string // holds the path of the copy of Metrics in node_exporter's textfile directory
	Report                 string
	Metrics                string // in memory, so that a full disk can still be reported
	CA                     string // of the snapshot storage

	// For complete backups:
	BackupCredentials, BackupCA string
	ClusterFile                 string // the applied cluster file and the files that it names, on a control plane node
	Uploads                     string // the timer's completed and pending uploads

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
