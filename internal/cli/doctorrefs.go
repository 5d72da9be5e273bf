package cli

import (
	"context"
	"encoding/pem"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/check/refs"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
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
	return withLook(cmd, noArtifacts, func(s *session, ob *observe.Observation, f form) error {
		left := s.gone(ob)
		for _, name := range gone {
			left[strings.ToLower(name)] = strings.ToLower(name)
		}
		r := s.stale(cmd.Context(), ob, left, secrets)
		return f.findings(cmd, r.Text(), "refs", r, r.OK())
	})
}

// gone maps the names and addresses that the cluster knows, but that are not in the file, to their host name.
func (s *session) gone(ob *observe.Observation) map[string]string {
	out := map[string]string{}
	for _, d := range ob.API.Departed {
		out[d.Name], out[d.Address] = d.Name, d.Name
	}
	for id, n := range ob.API.Nodes {
		if _, stays := s.file.Host(string(id)); !stays && !ob.Have.Hosts[id].Unlisted {
			out[string(id)], out[n.Address] = string(id), string(id)
		}
	}
	for id, m := range ob.Etcd.Members {
		if _, stays := s.file.Host(string(id)); !stays && !ob.Have.Hosts[id].Unlisted {
			out[string(id)] = string(id)
			for _, text := range append(m.PeerURLs, m.ClientURLs...) {
				out[etcd.HostOf(text)] = string(id)
			}
		}
	}
	for name, address := range s.file.FoundAndGone() {
		if address != "" {
			out[name], out[address] = name, name
		}
	}
	for id, address := range ob.API.Elsewhere {
		out[address] = string(id)
	}
	for id, h := range ob.Have.Hosts {
		for _, address := range h.Move.From.List() {
			out[address] = string(id)
		}
	}
	delete(out, "")
	return out
}

// refsCluster collects what refs.Judge needs to know about the cluster.
func (s *session) refsCluster(ob *observe.Observation, gone map[string]string) refs.Cluster {
	at := goal.LayoutOf(s.file)
	c := refs.Cluster{Endpoint: s.file.Spec.ControlPlaneEndpoint, Gone: gone, Live: map[string]bool{}, Own: map[[2]string]bool{},
		Issued: map[[2]string][]string{},
		Ports:  map[string]bool{at.APIServer.Port: true, at.Etcd.ClientPort: true, at.Etcd.PeerPort: true}}
	c.Gone, c.Declared, c.EtcdClientPort, c.EtcdPeerPort = maps.Clone(gone), map[string]bool{}, at.Etcd.ClientPort, at.Etcd.PeerPort
	for name := range s.file.FoundAndGone() {
		c.Gone[name] = name
	}
	for _, name := range append([]string{s.file.EndpointHost()}, s.file.Spec.CertSANs...) {
		c.Declared[strings.ToLower(name)] = true
	}
	var names []string
	c.Current = map[string]string{}
	for _, h := range s.file.Spec.Hosts {
		c.Current[h.Name] = h.Internal()
		names = append(names, h.Name, h.Address, h.InternalAddress)
		names = append(names, ob.Facts[model.HostID(h.Name)].Addresses...)
		for _, cert := range ob.Goal.Host(model.HostID(h.Name)).Certs {
			if !cert.OnlyEnd {
				c.Issued[[2]string{h.Name, cert.Path}] = slices.Concat(cert.IPs, cert.DNS)
			}
		}
		for _, list := range ob.Goal.Paths(model.HostID(h.Name)) {
			for _, p := range list {
				c.Own[[2]string{h.Name, p}] = true
			}
		}
	}
	for _, n := range names {
		c.Live[strings.ToLower(n)] = true
	}
	c.Networks = append(c.Networks, spec.Ranges(s.file.Spec.Network.PodCIDR+","+s.file.Spec.Network.ServiceCIDR)...)
	if ob.Shared != nil {
		if block, _ := pem.Decode(ob.Shared.CA.Cert); block != nil {
			c.CA = block.Bytes
		}
	}
	return c
}

// stale searches the hosts, this machine, etcd and the API for stale references.
func (s *session) stale(ctx context.Context, ob *observe.Observation, gone map[string]string, secrets bool) refs.Report {
	c := s.refsCluster(ob, gone)
	var all []refs.Mention
	var notAsked []string
	add := func(seen []refs.Mention, not []string) {
		all, notAsked = append(all, seen...), append(notAsked, not...)
	}
	var hosts []host.Host
	for _, h := range s.file.SSHHosts() {
		if err := ob.Facts[model.HostID(h.Name)].Err; err != nil {
			notAsked = append(notAsked, err.Error())
			continue
		}
		hosts = append(hosts, s.hosts[model.HostID(h.Name)])
	}
	add(c.OnHosts(ctx, hosts, goal.LayoutOf(s.file)))
	home, _ := os.UserHomeDir() // without one, ~/.kube is skipped
	add(c.OnThisMachine(home, os.Getenv("KUBECONFIG"), "/etc/hosts"))
	for id := range ob.API.Nodes {
		all = append(all, refs.Mention{Host: refs.InCluster, Kind: refs.Node, Place: string(id), Name: string(id), Certain: true})
	}
	for id, m := range ob.Etcd.Members {
		for _, text := range m.PeerURLs {
			if u, err := url.Parse(text); err == nil {
				all = append(all, refs.Mention{Host: refs.InCluster, Kind: refs.Member, Place: string(id), Name: u.Hostname(), Port: u.Port(),
					Certain: true})
			}
		}
	}
	add(refs.InWorkloads(ob.API.Workloads.Fixed, ob.Have.Fixed, ob.API.Workloads.Err))
	if ob.Etcd.Err != nil {
		notAsked = append(notAsked, fmt.Sprintf("etcd members: %v", ob.Etcd.Err))
	}
	api, err := s.engine.API(ctx, ob)
	if err != nil {
		notAsked = append(notAsked, fmt.Sprintf("cluster objects: %v", err))
	} else {
		add(c.InObjects(ctx, api, secrets))
	}
	return refs.Judge(c, all, notAsked)
}

// staleTime is the time limit for the search at the end of a change.
const staleTime = 45 * time.Second

// sayStale lists the remaining references to the hosts that a change has removed.
func (s *session) sayStale(cmd *cobra.Command, f form, gone map[string]string) error {
	if len(gone) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), staleTime)
	defer cancel()
	ob, err := s.engine.Observe(ctx)
	if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: could not check for references to the removed hosts: %v\n", err)
		return nil
	}
	r := s.stale(ctx, ob, gone, false)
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
