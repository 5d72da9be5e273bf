// Package membership has the steps that add hosts to etcd and remove them.
//
// # Bootstrapping etcd
//
// On disk, --initial-cluster-state is always "existing", so a member that has lost its data refuses to start instead of
// creating an empty cluster. Only the bootstrap step sets "new", in /run/quorate/etcd-bootstrap.env, which does not
// survive a reboot. quorate assumes that there may be data to lose (model.Cluster.Bootstrapped) if it sees a member
// list with quorum, the marker file /etc/quorate/etcd-bootstrapped, or an installed API server, or if it reached too
// few hosts to tell. In that case, a member without data joins as a learner.
package membership
