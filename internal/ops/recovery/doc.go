// Package recovery decides whether etcd may be recovered, from which data and on which host, and reports what would be
// lost. It changes nothing itself: the choice becomes a goal (model.Recovery) that the engine carries out.
// Request.Prepare has the order of the checks.
//
// The surviving member is chosen from the data on disk, by the Raft term and then the index of the last committed
// entry. docs/architecture.md describes the rest of the procedure.
package recovery
