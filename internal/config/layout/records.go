package layout

import "quorate.dev/quorate/internal/model"

// SavedSettings holds the previous files of a controller manager or scheduler, until a change to its settings is complete.
func (o Own) SavedSettings(c model.Component) string {
	return o.Config + "/" + c.String() + "-rollback.json"
}

// Baseline holds what worked before apply or rotate disrupted the host, until all of it works again.
func (o Own) Baseline() string { return o.Config + "/baseline.json" }

// records lists the files in which quorate tracks its work on a host. They go when the host or quorate leaves the cluster.
func (o Own) records() []string {
	return []string{o.Stopped, o.Brought, o.Runtime, o.Move, o.Roll, o.Fence, o.Unfenced, o.Superseded, o.Config + "/pods-unverified",
		o.Config + "/check-pending", o.Baseline(), o.ID, o.Bootstrapped, o.KubeletEdited(), o.KubeletRollback(),
		o.SavedSettings(model.ControllerManager), o.SavedSettings(model.Scheduler)}
}
