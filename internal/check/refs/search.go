package refs

import (
	"context"
	"encoding/pem"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// Search is a search of a whole cluster.
type Search struct {
	File  *spec.Cluster
	Hosts map[model.HostID]host.Host
	API   func(context.Context, *observe.Observation) (*kubeapi.Client, error)
}

// Gone maps the names and addresses that the cluster knows, but that are not in the file, to their host name.
func (s Search) Gone(ob *observe.Observation) map[string]string {
	out := map[string]string{}
	for _, d := range ob.API.Departed {
		out[d.Name], out[d.Address] = d.Name, d.Name
	}
	for id, n := range ob.API.Nodes {
		if _, stays := s.File.Host(string(id)); !stays && !ob.Have.Hosts[id].Unlisted {
			out[string(id)], out[n.Address] = string(id), string(id)
		}
	}
	for id, m := range ob.Etcd.Members {
		if _, stays := s.File.Host(string(id)); !stays && !ob.Have.Hosts[id].Unlisted {
			out[string(id)] = string(id)
			for _, text := range append(m.PeerURLs, m.ClientURLs...) {
				out[etcd.HostOf(text)] = string(id)
			}
		}
	}
	for name, address := range s.File.FoundAndGone() {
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

// cluster collects what Evaluate needs to know about the cluster.
func (s Search) cluster(ob *observe.Observation, gone map[string]string) Cluster {
	at := goal.LayoutOf(s.File)
	c := Cluster{Endpoint: s.File.Spec.ControlPlaneEndpoint, Gone: gone, Live: map[string]bool{}, Own: map[[2]string]bool{},
		Issued: map[[2]string][]string{}, Fence: at.Own.Fence,
		Ports: map[string]bool{at.APIServer.Port: true, at.Etcd.ClientPort: true, at.Etcd.PeerPort: true}}
	c.Gone, c.Declared, c.EtcdClientPort, c.EtcdPeerPort = maps.Clone(gone), map[string]bool{}, at.Etcd.ClientPort, at.Etcd.PeerPort
	for name := range s.File.FoundAndGone() {
		c.Gone[name] = name
	}
	for _, name := range append([]string{s.File.EndpointHost()}, s.File.Spec.CertSANs...) {
		c.Declared[strings.ToLower(name)] = true
	}
	var names []string
	c.Current = map[string]string{}
	for _, h := range s.File.Spec.Hosts {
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
	c.Networks = append(c.Networks, spec.Ranges(s.File.Spec.Network.PodCIDR+","+s.File.Spec.Network.ServiceCIDR)...)
	if ob.Shared != nil {
		if block, _ := pem.Decode(ob.Shared.CA.Cert); block != nil {
			c.CA = block.Bytes
		}
	}
	return c
}

// Run searches the hosts, this machine, etcd and the API for stale references.
func (s Search) Run(ctx context.Context, ob *observe.Observation, gone map[string]string, secrets bool) Report {
	c := s.cluster(ob, gone)
	var all []Mention
	var notChecked []string
	add := func(seen []Mention, not []string) {
		all, notChecked = append(all, seen...), append(notChecked, not...)
	}
	var hosts []host.Host
	for _, h := range s.File.SSHHosts() {
		if err := ob.Facts[model.HostID(h.Name)].Err; err != nil {
			notChecked = append(notChecked, err.Error())
			continue
		}
		hosts = append(hosts, s.Hosts[model.HostID(h.Name)])
	}
	add(c.OnHosts(ctx, hosts, ob))
	home, _ := os.UserHomeDir() // without one, ~/.kube is skipped
	add(c.OnThisMachine(home, os.Getenv("KUBECONFIG"), "/etc/hosts"))
	for id := range ob.API.Nodes {
		all = append(all, Mention{Host: InCluster, Kind: Node, Place: string(id), Name: string(id), Certain: true})
	}
	for id, m := range ob.Etcd.Members {
		for _, text := range m.PeerURLs {
			if u, err := url.Parse(text); err == nil {
				all = append(all, Mention{Host: InCluster, Kind: Member, Place: string(id), Name: u.Hostname(), Port: u.Port(),
					Certain: true})
			}
		}
	}
	add(InWorkloads(ob.API.Workloads.Fixed, ob.Have.Fixed, ob.API.Workloads.Err))
	if ob.Etcd.Err != nil {
		notChecked = append(notChecked, fmt.Sprintf("etcd members: %v", ob.Etcd.Err))
	}
	api, err := s.API(ctx, ob)
	if err != nil {
		notChecked = append(notChecked, fmt.Sprintf("cluster objects: %v", err))
	} else {
		add(c.InObjects(ctx, api, secrets))
	}
	return Evaluate(c, all, notChecked)
}
