package step

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// unmanagedEtcd is an etcd that quorate only queries.
type unmanagedEtcd struct{ managedEtcd }

func (unmanagedEtcd) join(*model.Host, on) []plan.Step { return nil }
func (unmanagedEtcd) saveFirst(*Run)                   {}

func (unmanagedEtcd) canStart(s Run, _ model.Cluster, _ model.Host) error {
	return plan.CauseError{Host: s.ID, What: "its etcd does not respond and is not managed by quorate: " +
		"start it on that host, then apply again"}
}

// canRemove always refuses. The rest of the plan proceeds, unless the host also runs an API server, and so would be only half removed.
func (unmanagedEtcd) canRemove(s RemoveMember, c model.Cluster) error {
	const what = "its etcd is not managed by quorate, so quorate does not change the membership; if the host is leaving, take it out of " +
		"--etcd-servers on the API servers and etcd.external.endpoints in the kubeadm configuration, then run etcdctl member remove; if it is " +
		"staying, run quorate adopt again to add it to the file"
	if c.At(s.ID).Runs(model.APIServer) {
		return precond.Operator(what)
	}
	return plan.CauseError{Host: s.ID, What: what}
}
