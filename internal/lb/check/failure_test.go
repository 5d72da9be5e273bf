package check

import (
	"net"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/lb/health"
)

// A router reports this when it has lost the route to one backend's rack or site.
func TestUnreachableNetworkCountsAgainstTheBackend(t *testing.T) {
	if got := failure(t.Context(), &net.OpError{Op: "dial", Err: syscall.ENETUNREACH}); got.Result != health.Unreachable {
		t.Errorf("%+v", got)
	}
}
