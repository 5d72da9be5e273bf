package check

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/health"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	readyzPath = "/readyz"
	// livezPath responds without querying etcd, whereas /readyz may take two seconds while etcd elects a leader or hangs. It
	// allows anonymous requests and is exempt from priority and fairness
	// (https://kubernetes.io/docs/reference/using-api/health-checks/).
	livezPath = "/livez?exclude=etcd"
	// maxBody limits how much of a response is read.
	maxBody = 8 << 10
)

// readyzReader checks Kubernetes API servers.
type readyzReader struct{ unauthorizedIsReady bool }

// http2 is false because an API server closes an HTTP/2 connection after each anonymous request
// (UnauthenticatedHTTP2DOSMitigation, CVE-2023-44487), so every check would cost a handshake.
func (readyzReader) http2() bool { return false }

func (readyzReader) request(ctx context.Context, base string, alive bool) (*http.Request, error) {
	path := readyzPath
	if alive {
		path = livezPath
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+path, nil)
	if err == nil {
		req.Header.Set("User-Agent", "quorate-lb")
	}
	return req, err
}

func (r readyzReader) read(resp *http.Response, _ config.Backend) health.Answer {
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	switch code := resp.StatusCode; {
	case code == http.StatusOK:
		return health.Answer{Result: health.OK, Reason: "/readyz: 200"}
	case (code == http.StatusUnauthorized || code == http.StatusForbidden) && r.unauthorizedIsReady:
		return health.Answer{Result: health.OK, Reason: fmt.Sprintf("/readyz: %d, which counts as ready here", code)}
	case err != nil:
		return health.Answer{Result: health.NotOK, Reason: fmt.Sprintf("/readyz: %d", code)}
	default:
		failed := failedChecks(string(text))
		answer := health.Answer{Result: health.NotOK, Reason: fmt.Sprintf("/readyz: %d", code), CutOff: onlyEtcd(failed)}
		if len(failed) > 0 {
			answer.Reason += " (" + strings.Join(failed[:min(len(failed), 4)], ", ") + ")"
		}
		return answer
	}
}

// failedChecks returns the names of the checks that an API server marks with [-].
func failedChecks(text string) (names []string) {
	for line := range strings.Lines(text) {
		if rest, is := strings.CutPrefix(line, "[-]"); is {
			if name := strings.Fields(rest); len(name) > 0 {
				names = append(names, name[0])
			}
		}
	}
	return names
}

// onlyEtcd reports whether only the etcd checks failed. A server that is shutting down fails a separate check.
func onlyEtcd(failed []string) bool {
	return len(failed) > 0 && len(lists.Without(failed, []string{"etcd", "etcd-readiness"})) == 0
}
