package service

import (
	"context"
	_ "embed"
	"strconv"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
)

//go:embed oom.sh
var oomText string

// LacksOnlyOOMScore reports whether the files on a host, given as digests by path, would be as desired
// if the unit set its OOM score.
func (s Service) LacksOnlyOOMScore(sums map[string]string) bool {
	protected := s.OOMScore != 0
	s.OOMScore = 0
	return protected && s.Disk() == DiskDigest(sums)
}

// AdjustOOMScores gives running services the OOM scores that their next start would give them, and does the same
// for the containers of a container runtime.
func AdjustOOMScores(ctx context.Context, h host.Host, at layout.Layout, services []*Service) error {
	var args []string
	for _, s := range services {
		if s.OOMScore != 0 {
			args = append(args, s.Name, strconv.Itoa(s.OOMScore))
		}
	}
	if len(args) == 0 {
		return nil
	}
	_, err := host.Output(ctx, h, host.Script{What: "adjust OOM scores", Text: at.Script(oomText), Args: args})
	return err
}
