package model

// Writes is what keeps the API from accepting writes. It is the zero value in a healthy cluster.
type Writes struct {
	NoSpace    bool        // etcd has raised the NOSPACE alarm
	CanDisarm  bool        // every member has room below the quota that it has once the file is applied
	AwaitQuota HostSet     // the members that are known to have room only with the file's quota
	Rejected   Set[string] // the keys of the steps whose writes the API has just rejected in this run
}

// Fail reports whether writes are known to fail.
func (w Writes) Fail() bool { return w.NoSpace || !w.Rejected.IsEmpty() }
