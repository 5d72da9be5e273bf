package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/test/benchlab"
)

// hostState prints the start of each running service, and the digest of each file below /etc.
const hostState = `for unit in $(systemctl list-units --type=service --state=active --plain --no-legend | cut -d ' ' -f 1); do
	echo "$(readlink "/run/systemd/units/invocation:$unit") $unit"
done
find /etc -type f -exec sha256sum {} +`

// join adds the last real worker, and measures what that changes on the other hosts. The plan covers all of them. Simulated workers
// run no commands, so they get their new routes before apply starts.
func (c *largeCluster) join(ctx context.Context, b *bench, small time.Duration) error {
	const part = "  … add a worker: "
	benchlab.Logf("adding %s", lastHost)
	if err := c.addWorker(lastHost, c.Address(lastHost)); err != nil {
		return err
	}
	planned, err := c.Quorate(ctx, "plan", "--output=json")
	if planned.Code != 2 {
		return fmt.Errorf("plan exits with %d instead of 2: %w", planned.Code, err)
	}
	unexpected, err := unexpectedSteps(planned.Out)
	if err != nil {
		return err
	}
	if _, err := c.updateSimulated(); err != nil {
		return err
	}
	before, err := c.state(ctx)
	if err != nil {
		return err
	}
	applied, err := c.Apply(ctx)
	if err != nil {
		return err
	}
	after, err := c.state(ctx)
	if err != nil {
		return err
	}
	_, verified, found := strings.Cut(applied.Out, "verified the pod network on ")
	if verified, _, _ = strings.Cut(verified, " in "); !found || !strings.Contains(verified, lastHost) {
		return fmt.Errorf("apply did not verify the pod network on %s: %s", lastHost, benchlab.Tail(applied.Out))
	}
	b.add(fmt.Sprintf("add a worker to %d hosts behind a bastion", fleetSize-1), "s", 0, applied.Took.Seconds())
	b.add(part+"of the time for 3 hosts", "×", 0, applied.Took.Seconds()/small.Seconds())
	b.add(part+"memory at most", "MiB", 0, float64(applied.RSS)/mib)
	b.add(part+"its plan", "s", 0, planned.Took.Seconds())
	b.never(part+"other steps than routes and names on other hosts", "", 0, float64(len(unexpected)))
	changes := unexpectedChanges(before, after)
	b.never(part+"other changed files or restarts on real hosts", "", 0, float64(len(changes)))
	b.add(part+"nodes with a test pod", "", 0, float64(1+strings.Count(verified, ",")))
	for _, what := range append(unexpected, changes...) {
		benchlab.Logf("unexpected: %s", what)
	}
	return nil
}

// unexpectedSteps returns the steps of a plan that the other hosts do not need. They all need a route to the new pod CIDR. The control
// plane nodes also need the new name, and one of them stores the cluster file.
func unexpectedSteps(text string) (out []string, err error) {
	var p struct {
		Stages []struct {
			Steps []struct{ Kind, Host, Title string }
		}
	}
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	}
	reloads := 0
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			switch {
			case s.Host == lastHost, strings.HasPrefix(s.Host, "cp") && (s.Kind == "system" || s.Kind == "addon-cluster"):
			case s.Title == "reload pod-network":
				reloads++
			default:
				out = append(out, s.Host+": "+s.Title)
			}
		}
	}
	if reloads != fleetSize-1 {
		return nil, fmt.Errorf("the plan reloads the routes of %d hosts instead of %d: %s", reloads, fleetSize-1, benchlab.Tail(text))
	}
	return out, nil
}

// state returns the output of hostState for the real hosts that are in the cluster before the last one, by host and unit or path.
func (c *largeCluster) state(ctx context.Context) (map[string]string, error) {
	all := map[string]string{}
	for _, name := range []string{"cp1", "cp2", "cp3", template} {
		var out strings.Builder
		if err := c.Exec(ctx, name, []string{"sh", "-euc", hostState}, nil, &out, &out); err != nil {
			return nil, fmt.Errorf("%s: %w: %s", name, err, benchlab.Tail(out.String()))
		}
		for line := range strings.Lines(out.String()) {
			value, what, _ := strings.Cut(line, " ")
			all[name+": "+strings.TrimSpace(what)] = value
		}
	}
	return all, nil
}

// unexpectedChanges returns what differs between two states, except for the routes and the control plane nodes' hosts files.
func unexpectedChanges(before, after map[string]string) (out []string) {
	for _, state := range []map[string]string{before, after} {
		for key := range state {
			name, what, _ := strings.Cut(key, ": ")
			needed := what == "/etc/quorate/routes" || what == "/etc/hosts" && name != template
			if before[key] != after[key] && !needed {
				out = lists.Add(out, key)
			}
		}
	}
	return out
}
