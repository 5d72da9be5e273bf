package run

import (
	"context"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// Diagnose collects the host's diagnostics for services that do not come up.
func (s Step) Diagnose(ctx context.Context, e remote.Env) string {
	var b strings.Builder
	s.eachDiagnosis(ctx, e, func(v model.Component, text string) { fmt.Fprintf(&b, "%s on %s: %s\n", v, s.ID, text) })
	return b.String()
}

func (s Step) eachDiagnosis(ctx context.Context, e remote.Env, use func(model.Component, string)) {
	h, err := e.Desired(s.ID)
	if err != nil {
		return
	}
	for _, v := range s.Set {
		if h.Services[v] == nil {
			continue
		}
		if out, err := service.Diagnose(ctx, e.Host, *h.Services[v]); err == nil && out != "" {
			use(v, out)
		}
	}
}

// Evidence returns the last log line of each component.
func (s Step) Evidence(ctx context.Context, e remote.Env, _ time.Time) (ev remote.Evidence) {
	s.eachDiagnosis(ctx, e, func(v model.Component, text string) {
		if line := service.LastLogLine(text); line != "" {
			ev.Lines = append(ev.Lines, fmt.Sprintf("%s: %s", v, line))
		}
	})
	ev.Loaded = s.loaded(ctx, e)
	if t, found := s.receiving(ctx, e); found {
		t.Report(ctx)
	}
	return ev
}
