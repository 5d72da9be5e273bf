//go:build lab && soak

package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/util/lists"
)

// sequence is what happens to one cluster before it loses all control plane nodes.
type sequence struct {
	adopted bool // from kubeadm
	nodes   int  // control plane nodes at the start
	actions []action

	// Set by deal.
	history     bool
	server      s3test.Server
	reinstalled bool // the final restore is onto a reinstalled node, not a new one
}

// sequences are the combinations that matter. They are listed, because ten random ones would miss most of them.
var sequences = []sequence{
	// A node that missed a rotation uploads its old keys.
	{nodes: 3, actions: []action{replaceLostNode, rotateEncryptionKey, lostNodeReturns}},
	{nodes: 3, actions: []action{removeLostNode, rotateCAs, lostNodeReturns}},
	{nodes: 1, actions: []action{restoreOntoNewNode, rotateServiceAccountKey, lostNodeReturns}},

	// The restored data is older than the keys or the addresses.
	{nodes: 1, actions: []action{withLocationDown(rotateEncryptionKey), restoreEarlierRevision, backUpNow}},
	{adopted: true, nodes: 1, actions: []action{changeAddresses, restoreEarlierRevision}},

	// The backups miss a change, or have to catch up with it.
	{nodes: 1, actions: []action{replaceNode(killedApply), upgrade(killedApply), withLocationDown(changeAddresses)}},
	{adopted: true, nodes: 1, actions: []action{upgrade(plainApply), withLocationDown(changeAddresses)}},
	{adopted: true, nodes: 1, actions: []action{withLocationDown(replaceNode(plainApply)), rotateEncryptionKey}},

	// The backups follow the CAs and the members.
	{adopted: true, nodes: 1, actions: []action{backUpNow, rotateCAs}},
	{nodes: 1, actions: []action{grow(applyWithPowerCut), repairFault(killedApply), shrink(killedApply)}},
}

// deal shuffles the sequences, and gives out the settings in turn, so that created and adopted clusters each get both servers with and
// without history.
func deal(seed uint64) []sequence {
	all := slices.Clone(sequences)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	servers, dealt := []s3test.Server{s3test.SeaweedFS, s3test.MinIO, s3test.MinIO, s3test.SeaweedFS}, map[bool]int{}
	for i := range all {
		q := &all[i]
		turn := dealt[q.adopted]
		dealt[q.adopted]++
		q.history, q.server, q.reinstalled = turn%2 == 1, servers[turn%len(servers)], turn%3 == 2
	}
	return all
}

func (q sequence) names() []string {
	return lists.Map(q.actions, func(a action) string { return a.name })
}

func (q sequence) String() string {
	return fmt.Sprintf("adopted: %t, history: %t, %s, %q", q.adopted, q.history, q.server.Name, q.names())
}
