package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/component"
	"quorate.dev/quorate/internal/goal"
	"quorate.dev/quorate/internal/hostcheck"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/observe"
	"quorate.dev/quorate/internal/plan"
	"quorate.dev/quorate/internal/spec"
)

func hostsCommand() *cobra.Command {
	var t target
	var f form
	cmd := &cobra.Command{
		Use: "hosts", Example: "  quorate doctor hosts -f prod.yaml\n  quorate doctor hosts -f prod.yaml -o json",
		Short: "Check whether the machines of the file can be hosts of a cluster",
		Long: `Hosts shows all that stands in the way on all hosts at once, each with what to do:
processors, memory, space, how fast etcd's disk keeps a write, names and addresses
that two machines share, routes, MTU, ports that a filter keeps shut, and what a
plan would be blocked by. On hosts of etcd it writes a small file and deletes it.
What blocks keeps a cluster from working; warnings are for a person to judge. Plan
and apply make the same checks of hosts that are new.
It ends with 0 when nothing was found, else with 1.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, ob, err := t.look(cmd, noArtifacts)
			if err != nil {
				return err
			}
			defer s.close()
			r := s.lookAtHosts(cmd, ob, true)
			if err := cmd.Context().Err(); err != nil {
				return err
			}
			r.Findings = append(obstacles(ob), r.Findings...)
			return f.verdict(cmd, r.Text(), "hosts", r, r.Well())
		},
	}
	t.flags(cmd)
	f.flags(cmd, "")
	return cmd
}

// obstacles are what a plan is blocked by, or leaves out.
func obstacles(ob *observe.Observation) (out []hostcheck.Finding) {
	for _, id := range ob.IDs() {
		h := ob.Have.Hosts[id]
		if what := h.Obstacle.Or(""); what != "" {
			out = append(out, hostcheck.Finding{Host: id, Check: "plan", Level: hostcheck.Blocks, Seen: what})
		}
		if h.LeftOut != "" {
			out = append(out, hostcheck.Finding{Host: id, Check: "plan", Level: hostcheck.Warns, Seen: h.LeftOut})
		}
	}
	return out
}

// lookAtHosts checks the hosts of the file that answered.
func (s *session) lookAtHosts(cmd *cobra.Command, ob *observe.Observation, measure bool) hostcheck.Report {
	r := hostcheck.Look(cmd.Context(), s.candidates(ob), hostcheck.Options{Layout: goal.LayoutOf(s.file), Measure: measure,
		Pods: s.file.Spec.Network.PodCIDR, Metrics: s.file.Spec.Addons.MetricsServer,
		Resolv: func(id model.HostID) string { return ob.Facts[id].ResolvConf }})
	s.wrongResolv = slices.ContainsFunc(r.Findings, func(f hostcheck.Finding) bool { return f.Check == "resolv" })
	return r
}

func (s *session) candidates(ob *observe.Observation) (out []hostcheck.Target) {
	lb, port := s.file.Spec.LoadBalancer, s.file.EndpointPort()
	_, plugins := s.file.Spec.KubeletConfiguration["volumePluginDir"]
	imageNFT := ""
	if store, err := artifact.OpenStore(""); err == nil && s.file.Spec.Kubernetes.Flavour == spec.FlavourKubeadm {
		imageNFT, _ = store.NFTOf(ob.Goal.Base.ImageKubeProxy) // what cannot be read is no finding
	}
	for _, t := range s.targets() {
		f, to := ob.Facts[t.ID], ob.Goal.Hosts[t.ID]
		own := !to.Origin.Found()
		c := hostcheck.Target{ID: t.ID, Host: t.Host, Roles: t.Roles, Address: to.Node.Address, VRRP: to.Scene.Holds(), OwnPlugins: plugins,
			New: f.Err == nil && f.Marker == "" && own, Images: to.Scene.Layout.Containerd.Root,
			EtcdQuota: component.EtcdQuota(to.Scene), Lacks: ob.Have.Hosts[t.ID].Packages.Or(model.Set[string]{}).List()}
		if c.Roles.Node() && own && s.file.Spec.Network.ProxyMode == "nftables" {
			c.Nftables, c.ImageNFT = true, imageNFT
		}
		if c.VRRP || lb.OnEveryHost() && to.Node.ControlPlane {
			c.Door = strconv.Itoa(port)
		}
		if c.VRRP && lb.Kind == spec.HAProxyBalancer {
			c.Peers = strconv.Itoa(lb.HAProxy.StatsPort)
		}
		if f.Err != nil {
			c.Away = f.Err.Error()
		}
		c.Pods = podsOf(ob.Goal, to, c)
		out = append(out, c)
	}
	return out
}

// checkNew checks new hosts before anything is changed: what blocks becomes a part
// of the plan, and warnings are said. Without new hosts they are asked only for a plan
// that waits for pods.
func (s *session) checkNew(cmd *cobra.Command, ob *observe.Observation, p *plan.Plan, ignored []string, measure bool) {
	if !slices.ContainsFunc(s.candidates(ob), func(t hostcheck.Target) bool { return t.New }) {
		s.warnOfPods(cmd, ob, p)
		return
	}
	r := s.lookAtHosts(cmd, ob, measure)
	for _, f := range r.Blocking(ignored) {
		p.Blocked = append(p.Blocked, plan.Refused{Step: plan.About{Kind: "check", Host: f.Host, Title: "check the host"},
			Err: errors.New(f.Seen + "; " + f.Fix + ", or pass --ignore-host-checks " + f.Check)})
	}
	for _, f := range r.Warnings(ignored) {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s: %s; %s\n", f.Host, f.Seen, f.Fix)
	}
}

func ignoreFlag(cmd *cobra.Command, into *[]string) {
	cmd.Flags().StringSliceVar(into, "ignore-host-checks", nil, "ignore these failing checks of new hosts, by their names in quorate doctor "+
		"hosts, or all")
}
