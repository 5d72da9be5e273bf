package collect

import (
	"context"
	_ "embed"
	"maps"
	"reflect"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed stale.sh
var staleScript string

// staleFiles has the results of the search for some moves.
type staleFiles struct {
	moves clone.Moves
	found map[model.HostID]observe.Search
}

// staleAddresses finds the adopted hosts whose hosts file or API clients have the previous address of a host that moves. It searches a
// host again only if that was probed again and had one, or could not be searched.
func (o *Observer) staleAddresses(ctx context.Context, ob *observe.Observation, probed []model.HostID) map[model.HostID]observe.Search {
	moves := ob.AcceptedMoves()
	found := map[model.HostID]observe.Search{}
	o.mu.Lock()
	if reflect.DeepEqual(o.stale.moves, moves) {
		maps.Copy(found, o.stale.found)
	}
	o.mu.Unlock()
	ids := lists.Where(ob.LoggedIn(), func(id model.HostID) bool {
		stale, searched := found[id]
		return len(moves.All)+len(moves.Waiting) > 0 && ob.Goal.Hosts[id].FollowsMoves() &&
			(!searched || stale.Open() && slices.Contains(probed, id))
	})
	stale := make([]observe.Search, len(ids))
	host.Each(ids, func(i int, id model.HostID) { stale[i] = o.search(ctx, ob, id, moves) })
	for i, id := range ids {
		found[id] = stale[i]
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stale = staleFiles{moves, found}
	return found
}

func (o *Observer) search(ctx context.Context, ob *observe.Observation, id model.HostID, moves clone.Moves) observe.Search {
	if ob.Pending[id] {
		return observe.Search{Failed: "it has not responded in time"}
	}
	ctx, cancel := limits.With(ctx, limits.Probe)
	defer cancel()
	var previous []string
	for _, m := range slices.Concat(moves.All, moves.Waiting) {
		previous = append(previous, m.From...)
	}
	at := ob.Goal.Layout
	clients, err := ob.Facts[id].Inventory.Settings(at, ob.Goal.Hosts[id].Unrendered(goal.APIClients...))
	if err != nil {
		return observe.Search{Failed: err.Error()}
	}
	lines, err := host.Output(ctx, o.Hosts[id], host.Script{What: "search for previous addresses", Secret: true,
		Text: at.Script(service.ConfigFiles + staleScript), Args: append([]string{strings.Join(previous, "\n")}, clients...)})
	if err != nil {
		return observe.Search{Failed: host.Reason(err, string(id))}
	}
	found := strings.Split(lines, "\n")
	for rendered := range strings.SplitSeq(ob.Facts[id].HostsBlock, "\n") { // the same line may also be outside the block
		if i := slices.Index(found, goal.HostsPath+":"+rendered); i >= 0 {
			found = slices.Delete(found, i, i+1)
		}
	}
	edits := func(m clone.Moves) bool {
		return slices.ContainsFunc(found, func(line string) bool {
			path, text, _ := strings.Cut(line+"\n", ":")
			return goal.Edited(m, path, text) != text
		})
	}
	out := observe.Search{Stale: slices.Contains(found, "pending") || edits(moves)}
	for _, m := range moves.Waiting {
		if edits(clone.Moves{All: []clone.Move{m}, Ports: moves.Ports}) {
			out.Waiting = out.Waiting.With(model.HostID(m.Name))
		}
	}
	return out
}
