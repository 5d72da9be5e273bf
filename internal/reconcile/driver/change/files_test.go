package change

import (
	"context"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// The files are reported as invalid only if the check ran.
func TestVerify(t *testing.T) {
	for want, failure := range map[string]error{
		"the rendered files failed validation":  &host.ExitError{Host: "cp1", Args: []string{"nginx"}, Code: 1},
		"could not validate the rendered files": host.ErrUnreachable,
	} {
		h := hosttest.New("cp1")
		h.Handle(hosttest.Frames(map[string]string{"output": ""}), "sh")
		h.Handle(func(context.Context, host.Cmd, []byte) (host.Result, error) { return host.Result{}, failure }, "nginx")
		services := []*service.Service{{Name: "nginx", Verify: [][]string{{"nginx", "-t"}}}}
		if err := verify(t.Context(), remote.Env{Host: h, Goal: &goal.Goal{}}, services); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
