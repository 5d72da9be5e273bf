package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lb/lint"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
)

func doctorLBCommand() *cobra.Command {
	var on string
	var idle time.Duration
	cmd := &cobra.Command{
		Use: "lb [FILE|DIRECTORY...]",
		Example: "  quorate doctor lb haproxy.cfg keepalived.conf\n  quorate doctor lb /etc/haproxy/conf.d\n" +
			"  quorate doctor lb -f prod.yaml haproxy.cfg\n  quorate doctor lb -f prod.yaml --host lb1\n" +
			"  quorate doctor lb -f prod.yaml --idle 11m",
		Short: "Check the configuration of nginx, HAProxy or keepalived in front of API servers",
		Long: `Check nginx, HAProxy or Keepalived configurations for settings that break API server
clients, and show the line and the fix: idle connections that are closed, health checks
that are missing or too slow, a virtual IP that stays on a host whose load balancer is
dead. Nothing is changed.

HAProxy files that belong together are read as one configuration, as are all *.cfg files
in a directory; nginx and keepalived includes are followed. If the load balancer itself is
installed, its own check is also run (haproxy -c, nginx -t, keepalived -t).

With -f it also reports backends that are not control plane nodes of that cluster, and
control plane nodes that are missing. With --host the files are read from their standard
locations on a host of the cluster file; - reads stdin.

--idle needs no configuration: it opens connections through the endpoint from up to three
hosts of the cluster file, sends nothing, and reports which were closed within that time.
Watches need ten minutes.

Exits with 0 if it finds nothing more serious than notes, otherwise with 1.`,
	}
	cmd.Flags().StringVar(&on, "host", "", "read the files on this host")
	cmd.Flags().DurationVar(&idle, "idle", 0, "keep connections through the endpoint idle for this long, and report which were closed")
	return withTarget(cmd, func(t *target, f form, names []string) error {
		if model.Ordinal(on != "")+model.Ordinal(len(names) > 0)+model.Ordinal(cmd.Flags().Changed("idle")) != 1 {
			return usageError{errors.New("specify configuration files, --host with a host of the cluster file, or --idle with a duration")}
		}
		var r lint.Report
		var err error
		switch {
		case on != "":
			r, err = lintHost(cmd, t, on)
		case len(names) > 0:
			r, err = lintFiles(cmd, t, names)
		default:
			r, err = leaveIdle(cmd, t, idle)
		}
		if err != nil {
			return err
		}
		return f.verdict(cmd, r.Text(), "lb", r, r.Passed())
	})
}

// mostIdle is the longest duration that --idle accepts.
const mostIdle = 24 * time.Hour

// leaveIdle tests how long a connection through the endpoint can stay idle.
func leaveIdle(cmd *cobra.Command, t *target, wait time.Duration) (r lint.Report, err error) {
	if wait = wait.Truncate(time.Second); wait < time.Second || wait > mostIdle {
		return r, usageError{fmt.Errorf("--idle: specify a duration between 1s and %v, such as 11m", mostIdle)}
	}
	s, ob, err := t.observe(cmd, noArtifacts)
	if err != nil {
		return r, err
	}
	defer s.close()
	fmt.Fprintf(s.errOut, "leaving connections through %s idle for %v; press Ctrl-C to stop; nothing is changed\n", s.file.Endpoint(), wait)
	tried, err := s.engine.LeaveIdle(cmd.Context(), ob, wait)
	if err != nil {
		return r, err
	}
	var unknown []error
	for _, one := range tried {
		if one.Err != nil {
			unknown = append(unknown, fmt.Errorf("%s: %w", one.Host, one.Err))
			continue
		}
		r.Files = append(r.Files, lint.Idled(fmt.Sprintf("%s from %s, idle for %v", s.file.Endpoint(), one.Host, wait), one.For, one.Cut))
	}
	if len(r.Files) == 0 {
		return r, fmt.Errorf("could not determine the idle timeout: %w", errors.Join(unknown...))
	}
	for _, err := range unknown {
		fmt.Fprintf(s.errOut, "could not be determined from %v\n", err)
	}
	return r, nil
}

func knownOf(file *spec.Cluster) lint.Known {
	k := lint.Known{Addresses: map[string]string{}, Also: map[string]string{}, Port: goal.LayoutOf(file).APIServer.Port}
	for _, h := range file.Spec.Hosts {
		if h.Has(spec.RoleControlPlane) {
			k.Addresses[h.Name] = h.InternalAddress
			k.Also[h.Address] = h.Name
		}
	}
	return k
}
