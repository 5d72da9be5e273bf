package units

import (
	"context"
	"path"
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/adopt/ownetcd"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// Flag returns the value of a flag, or "" if it is not set.
func (s Service) Flag(name string) string { return s.flags.One(name) }

// Running reports whether the unit has a process.
func (s Service) Running() bool { return !s.fails }

func isEtcd(s Service) bool { return s.Component == "etcd" }

func unitNames(all []Service) []string {
	return lists.Map(all, func(s Service) string { return s.Unit })
}

// ownEtcd describes the etcd cluster that an API server uses.
func (s Service) ownEtcd() ownetcd.Cluster {
	return ownetcd.Cluster{Servers: s.flags.Get("etcd-servers"), Overrides: s.flags.Get("etcd-servers-overrides")}
}

// dropOtherEtcds removes the etcd units that are not behind the --etcd-servers of the host's API server.
func (h *Host) dropOtherEtcds() {
	api, _ := h.Service("kube-apiserver")
	all := lists.Where(h.Services, isEtcd)
	h.otherEtcd = lists.Without(unitNames(all), unitNames(ownetcd.Members(api.ownEtcd(), all)))
	h.Services = slices.DeleteFunc(h.Services, func(s Service) bool { return slices.Contains(h.otherEtcd, s.Unit) })
}

// etcdUnits returns the units that could be the host's member.
func (h Host) etcdUnits() []string { return unitNames(lists.Where(h.Services, isEtcd)) }

// askEtcdVersion runs the etcd binary of an old cluster as its owner. If no seed reports a version, upgrades leave etcd alone.
func (c *Cluster) askEtcdVersion(ctx context.Context, seeds []host.Host) {
	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	for i, h := range seeds {
		s, found := c.Hosts[i].Service("etcd")
		if !found || path.Base(s.Binary) != "etcd" || release.Recent.In(c.Version) {
			continue
		}
		out, err := host.Output(ctx, h, host.Script{What: "query the etcd version", Args: []string{s.Binary},
			Text: `chroot --userspec="$(stat -L -c %u:%g "$1")" / "$1" --version | sed -n 's/^etcd Version: //p'`})
		if err == nil && out != "" {
			c.etcdVersion = out
			return
		}
	}
}
