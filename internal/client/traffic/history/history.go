package history

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"quorate.dev/quorate/internal/client/traffic"
)

// Verdict is the result of checking a history.
type Verdict int

// The verdicts. Only Linearizable is a pass.
const (
	Undecided Verdict = iota // the check timed out
	Linearizable
	Violated
)

func (v Verdict) String() string { return [...]string{"undecided", "linearizable", "VIOLATED"}[v] }

// Result is a verdict and its evidence.
type Result struct {
	Verdict Verdict
	Ops     int // the number of operations checked
	Open    int // writes with an unknown outcome whose value was read
	Keys    int
	Took    time.Duration
	Why     string // for a bad verdict, the operations to examine
}

func (r Result) String() string {
	s := fmt.Sprintf("history: %s: %d operations on %d keys, %d of them observed without a response, checked in %s", r.Verdict, r.Ops, r.Keys,
		r.Open, r.Took.Round(time.Millisecond))
	if r.Why != "" {
		s += "\n" + r.Why
	}
	return s
}

// Check verifies the operations of one probe, key by key, within a time limit.
func Check(ops []traffic.Op, limit time.Duration) Result {
	begun := time.Now()
	keys := map[string][]traffic.Op{}
	for _, op := range ops {
		keys[op.Key] = append(keys[op.Key], op)
	}
	r := Result{Verdict: Linearizable, Keys: len(keys)}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		part := informative(keys[key])
		r.Ops += len(part)
		for _, op := range part {
			if op.Outcome == traffic.Unknown {
				r.Open++
			}
		}
		// A violation on a later key outweighs an undecided result for this one.
		switch check(part, limit-time.Since(begun)) {
		case porcupine.Illegal:
			r.Verdict, r.Why, r.Took = Violated, "key "+key+":\n"+explain(part, limit), time.Since(begun)
			return r
		case porcupine.Unknown:
			r.Verdict, r.Why = Undecided, fmt.Sprintf("key %s: no decision on %d operations within %s", key, len(part), limit)
		}
	}
	r.Took = time.Since(begun)
	return r
}

// informative returns the operations that carry information, which excludes failed reads and writes without effect. It also excludes
// a write with an unknown outcome that no read saw: values are unique, so that write can be ordered after all others.
func informative(ops []traffic.Op) []traffic.Op {
	seen := map[string]bool{}
	for _, op := range ops {
		if !op.Write && op.Outcome == traffic.Done {
			seen[op.Value] = true
		}
	}
	var out []traffic.Op
	for _, op := range ops {
		if op.Outcome == traffic.Done || op.Write && op.Outcome == traffic.Unknown && seen[op.Value] {
			out = append(out, op)
		}
	}
	slices.SortStableFunc(out, func(a, b traffic.Op) int { return int(a.Call - b.Call) })
	return out
}

// model is a register that holds "" at first.
var model = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, in, _ any) (bool, any) {
		if op := in.(traffic.Op); op.Write {
			return true, op.Value
		} else {
			return op.Value == state, state
		}
	},
}

func check(ops []traffic.Op, limit time.Duration) porcupine.CheckResult {
	if limit <= 0 {
		return porcupine.Unknown
	}
	var all []porcupine.Operation
	for _, op := range ops {
		end := int64(op.Return)
		if op.Outcome == traffic.Unknown {
			end = math.MaxInt64
		}
		all = append(all, porcupine.Operation{Input: op, Call: int64(op.Call), Return: end})
	}
	return porcupine.CheckOperationsTimeout(model, all, limit)
}

// explain finds the response that made the history non-linearizable, and describes what preceded it.
func explain(ops []traffic.Op, limit time.Duration) string {
	var ends []time.Duration
	for _, op := range ops {
		if op.Outcome == traffic.Done {
			ends = append(ends, op.Return)
		}
	}
	slices.Sort(ends)
	i, _ := slices.BinarySearchFunc(ends, true, func(end time.Duration, _ bool) int {
		if check(until(ops, end), limit) == porcupine.Illegal {
			return 0
		}
		return -1
	})
	if i == len(ends) {
		return "the point of failure could not be located"
	}
	told := until(ops, ends[i])
	told = told[max(0, len(told)-12):]
	var b strings.Builder
	for _, op := range told {
		what, mark := "reads ", ""
		if op.Write {
			what = "writes"
		}
		if op.Outcome == traffic.Done && op.Return == ends[i] {
			mark = "   <- no valid order remains after this response"
		}
		fmt.Fprintf(&b, "  %9.3f … %9.3f s  client %d %s %q, %s%s\n", op.Call.Seconds(), op.Return.Seconds(), op.Client, what, op.Value,
			op.Outcome, mark)
	}
	return strings.TrimRight(b.String(), "\n")
}

// until returns the history as it was known at the time end.
func until(ops []traffic.Op, end time.Duration) []traffic.Op {
	var out []traffic.Op
	for _, op := range ops {
		if op.Call > end {
			continue
		}
		if op.Outcome == traffic.Done && op.Return > end {
			op.Outcome = traffic.Unknown
		}
		out = append(out, op)
	}
	return informative(out)
}
