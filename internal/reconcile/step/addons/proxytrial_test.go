package addons

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
)

func TestReasonsToSkipTheTrial(t *testing.T) {
	works := func(h *hosttest.Fake) {
		h.Handle(hosttest.Frames(map[string]string{"output": "iptables\nkubeproxy_sync_proxy_rules_last_timestamp_seconds 1\n"}))
	}
	refuses := func(h *hosttest.Fake) { h.Exit(7, "connection refused") }
	unreachable := func(h *hosttest.Fake) { h.Down(io.EOF) }
	returns := func(h *hosttest.Fake) {
		works(h)
		unreachable(h)
		time.AfterFunc(proxyGrace/2, h.Up)
	}

	for name, tc := range map[string]struct {
		node       func(*hosttest.Fake)
		image, why string
		config     kubeapi.ProxyConfig
		err        error
	}{
		"it works":              {node: works},
		"SSH fails for a while": {node: returns},
		"SSH keeps failing":     {node: unreachable, err: io.EOF},
		"it does not listen":    {node: refuses, why: "connection refused"},
		"an earlier trial":      {node: refuses, config: kubeapi.ProxyConfig{Pending: []string{"cp1"}}},
		"a different mode":      {node: works, config: kubeapi.ProxyConfig{Text: "mode: ipvs"}, why: `reports "iptables"`},
		"a damaged ConfigMap":   {node: works, config: kubeapi.ProxyConfig{Text: "{"}, why: "read its configuration"},
		"a different image":     {node: works, image: "rewritten", why: "the image rewritten"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cp1 := hosttest.New("cp1")
			tc.node(cp1)

			why, err := whyNoTrial(t.Context(), remote.Env{Host: cp1, Goal: &goal.Goal{}}, tc.image, tc.config)

			if !errors.Is(err, tc.err) || (why == "") != (tc.why == "") || !strings.Contains(why, tc.why) {
				t.Errorf("%s: %q, %v", name, why, err)
			}
		})
	}
}
