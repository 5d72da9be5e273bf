package doctor

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/packages"
)

// queryPackages hands a query to ask for each host with an adopted kubelet.
func (s *Seen) queryPackages(ctx context.Context, hosts map[model.HostID]host.Host, ask func(string, func() error)) {
	s.packages = map[model.HostID]*packages.State{}
	for _, id := range s.LoggedIn() {
		if version := s.Facts[id].Services[model.Kubelet].Version; version != "" && s.Goal.Host(id).Services[model.Kubelet].IsAdopted() {
			state := new(packages.State)
			s.packages[id] = state
			ask("the packages of "+string(id), func() (err error) { *state, err = packages.Survey(ctx, hosts[id], version); return err })
		}
	}
}

// stalePackages reports the packages whose binaries were replaced with another version.
func (s *Seen) stalePackages(found say) {
	for _, id := range s.LoggedIn() {
		if p := s.packages[id]; p != nil && len(p.Stale) > 0 {
			found(id, p.Fix, "%s", p.Problem())
		}
	}
}
