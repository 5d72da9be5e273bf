package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/check/refs"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
)

func doctorRefsCommand() *cobra.Command {
	var secrets bool
	var gone []string
	cmd := &cobra.Command{
		Use: "refs", Example: "  quorate doctor refs -f prod.yaml\n  quorate doctor refs -f prod.yaml --gone cp3,10.0.0.13 --secrets",
		Short: "List stale references to removed hosts and addresses",
		Long: `Search for references to hosts that are no longer in the file. On the hosts it checks load
balancers, kubeconfigs (including those in home directories and on this machine), units,
static pods, the files that these read or run, kubeadm's configuration, certificates, hosts
files, cron jobs and CNI configuration. In the cluster it checks etcd members, nodes, the
API's endpoints, KUBERNETES_SERVICE_HOST in workloads, ConfigMaps in kube-system and kube-public,
and with --secrets all Secrets, of which only the address is shown. Each reference is listed
with its location and what to do. Nothing is changed.
The cluster records which hosts were removed; for hosts removed earlier, it finds addresses
with an API server or etcd port. Use --gone to add others.
Exits with 1 if it finds a reference or could not check something, otherwise with 0.`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().BoolVar(&secrets, "secrets", false, "also search Secrets; their contents are not shown")
	cmd.Flags().StringSliceVar(&gone, "gone", nil, "additional names and addresses of removed hosts")
	return withObservation(cmd, noArtifacts, func(s *session, ob *observe.Observation, f form) error {
		left := s.refs().Gone(ob)
		for _, name := range gone {
			left[strings.ToLower(name)] = strings.ToLower(name)
		}
		r := s.refs().Run(cmd.Context(), ob, left, secrets)
		return f.findings(cmd, r.Text(), "refs", r, r.OK())
	})
}

func (s *session) refs() refs.Search {
	return refs.Search{File: s.file, Hosts: s.hosts, API: s.engine.API}
}

// staleTime is the time limit for the search at the end of a change.
const staleTime = 45 * time.Second

// sayStale lists the remaining references to the hosts that a change has removed.
func (s *session) sayStale(cmd *cobra.Command, f form, gone map[string]string) error {
	if len(gone) == 0 {
		return nil
	}
	ctx, cancel := limits.With(cmd.Context(), staleTime)
	defer cancel()
	ob, err := s.engine.Observe(ctx)
	if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: could not check for references to the removed hosts: %v\n", err)
		return nil
	}
	r := s.refs().Run(ctx, ob, gone, false)
	moved := func(name string) bool { return ob.Goal.Host(model.HostID(name)).FollowsMoves() }
	if slices.ContainsFunc(slices.Collect(maps.Values(gone)), moved) {
		fmt.Fprintln(cmd.ErrOrStderr(), "note: if an installer such as Kubespray or KubeKey manages these hosts, its inventory still has the "+
			"previous addresses; change them there before you run it again")
	}
	if f.json() {
		return emit(cmd, "refs", r)
	}
	if len(r.Refs) > 0 {
		fmt.Fprintf(cmd.OutOrStdout(), "\nstale references (quorate doctor refs shows them again):\n%s", r.Text())
	}
	return nil
}
