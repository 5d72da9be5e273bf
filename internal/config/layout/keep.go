package layout

// Keep is where the timer of quorate keep lies, and what it writes.
type Keep struct {
	Binary, Service, Timer string
	Config                 string
	Credentials            string // of the storage that gets snapshots
	Exported               string // names the copy of Metrics in node_exporter's folder
	Report                 string
	Metrics                string // in memory, so that a full disk does not hide itself
}

func keepIn(config, programs, state string) Keep {
	const unit = UnitDir + "/quorate-keep"
	return Keep{Binary: programs + "/quorate", Service: unit + ".service", Timer: unit + ".timer", Config: config + "/keep.json",
		Credentials: config + "/keep-s3", Exported: config + "/keep-textfile", Report: state + "/keep.json",
		Metrics: "/run/quorate-keep/quorate.prom"}
}
