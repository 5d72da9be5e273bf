package adopt

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/adopt/offline"
	"quorate.dev/quorate/internal/ops/adopt/ownetcd"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// Member is an entry of etcd's member list.
type Member struct {
	Name, Address string   // Address is the host of its peer URL
	Resolved      string   // its IP address, if Address is a name
	Version       string   // empty if the member did not respond in time
	URLs          []string // for peers and clients
}

// listMembers reads the member list from the first of the API server's etcd servers that responds.
func listMembers(ctx context.Context, h host.Host, seen Seen) ([]Member, error) {
	config, _, err := offline.Source{Host: h, Flag: seen.Flag}.EtcdTLS(ctx)
	if err != nil {
		return nil, err
	}
	var list []etcd.Member
	for server := range strings.SplitSeq(seen.Flag("kube-apiserver", "etcd-servers"), ",") {
		if list, err = callEtcd(ctx, h, config, server, (*etcd.Client).Members); err == nil {
			break
		}
	}
	members := membersOf(list)
	ctx, cancel := limits.With(ctx, limits.Brief)
	defer cancel()
	host.Each(list, func(i int, m etcd.Member) {
		if len(m.ClientURLs) > 0 {
			status, _ := callEtcd(ctx, h, config, m.ClientURLs[0], (*etcd.Client).Status) // the version is only informative
			members[i].Version = status.Version
		}
	})
	return members, err
}

// resolveMembers looks up the names in the members' peer URLs on a host.
func resolveMembers(ctx context.Context, h host.Host, members []Member) {
	host.Each(members, func(i int, m Member) {
		if m.Address == "" || net.ParseIP(m.Address) != nil {
			return
		}
		// If this fails, the member is matched to a node by its name.
		out, _ := host.Output(ctx, h, host.Script{What: "resolve a name", Text: `timeout 2 getent ahosts -- "$1"`, Args: []string{m.Address}})
		if all := inspect.IPs(strings.Fields(out)); len(all) > 0 {
			members[i].Resolved = all[0]
		}
	})
}

// callEtcd makes one call to an etcd server, through a host.
func callEtcd[T any](ctx context.Context, h host.Host, config *tls.Config, server string,
	call func(*etcd.Client, context.Context) (T, error)) (result T, err error) {
	u, err := url.Parse(server)
	if err != nil || u.Scheme != "https" {
		return result, fmt.Errorf("the etcd server %q is not an https URL, which quorate requires", server)
	}
	config = config.Clone()
	config.ServerName = u.Hostname()
	c, err := etcd.Connect(ctx, h, config, u.Host)
	if err != nil {
		return result, err
	}
	defer c.Close()
	return call(c, ctx)
}

func membersOf(list []etcd.Member) (out []Member) {
	for _, m := range list {
		one := Member{Name: m.Name, URLs: slices.Concat(m.PeerURLs, m.ClientURLs)}
		if len(m.PeerURLs) > 0 {
			one.Address = etcd.HostOf(m.PeerURLs[0])
		}
		out = append(out, one)
	}
	return out
}

// ownEtcd describes the etcd cluster that the host's API server uses.
func (s Seen) ownEtcd(members []Member) ownetcd.Cluster {
	flags := s.flags("kube-apiserver")
	c := ownetcd.Cluster{Servers: flags["etcd-servers"], Overrides: flags["etcd-servers-overrides"]}
	for _, m := range members {
		c.MemberURLs = append(c.MemberURLs, m.URLs...)
	}
	return c
}

func isEtcd(p Process) bool { return p.Name == "etcd" }

// etcds returns the host's etcd processes, and those that its failing units would start.
func (s Seen) etcds() []Process {
	running := lists.Where(s.Processes, isEtcd)
	return append(running, lists.Where(s.Failing, func(p Process) bool {
		return isEtcd(p) && !slices.ContainsFunc(running, func(r Process) bool { return r.Unit == p.Unit })
	})...)
}

// onlyMemberOf returns the observation without any etcd process except the host's member of a cluster.
func (s Seen) onlyMemberOf(c ownetcd.Cluster) Seen {
	own := ownetcd.Members(c, s.etcds())
	s.Processes, s.Failing = slices.DeleteFunc(slices.Clone(s.Processes), isEtcd), slices.DeleteFunc(slices.Clone(s.Failing), isEtcd)
	switch s.SeveralEtcds = len(own) > 1; {
	case len(own) != 1:
	case own[0].Running():
		s.Processes = append(s.Processes, own[0])
	default:
		s.Failing = append(s.Failing, own[0])
	}
	return s
}
