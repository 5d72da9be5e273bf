package upgrade

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/finding"
)

// from returns a Getter for the API server on one host.
func (l *checker) from(on model.HostID) kubeapi.Getter {
	return func(ctx context.Context, path string, params map[string]string) ([]byte, error) {
		return l.Get(ctx, on, path, params)
	}
}

func list[T any](ctx context.Context, l *checker, on model.HostID, path string) ([]T, error) {
	all, err := kubeapi.List[T](ctx, l.from(on), path, nil, nil)
	if err != nil {
		return nil, err // a partial list would mislead
	}
	return all, nil
}

// webhooks finds unavailable webhooks, which may reject the pods that an upgrade recreates.
func (l *checker) webhooks(ctx context.Context, on model.HostID) error {
	all, err := kubeapi.UnavailableWebhooks(ctx, l.from(on))
	for _, w := range all {
		l.note(finding.Error, "webhooks", w.Fix(), "%s", w.Problem())
	}
	return err
}

var metricLabel = regexp.MustCompile(`(\w+)="([^"]*)"`)

// deprecated finds requests to APIs that the target version removes. Each server knows only the requests since its own start.
func (l *checker) deprecated(ctx context.Context, on model.HostID) error {
	text, err := l.Get(ctx, on, "/metrics", nil)
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "apiserver_requested_deprecated_apis{") {
			continue
		}
		of := map[string]string{}
		for _, m := range metricLabel.FindAllStringSubmatch(line, -1) {
			of[m[1]] = m[2]
		}
		if gone := release.Minor(of["removed_release"]); gone > 0 && gone <= release.Minor(l.To) {
			l.note(finding.Warning, "apis",
				"move its clients to a newer version; the audit log annotates their requests with k8s.io/removed-release",
				"%s of %s was requested%s and is removed in %s", of["resource"], path.Join(of["group"], of["version"]), l.callers(ctx, on, of),
				of["removed_release"])
		}
	}
	return err
}

//go:embed audit.sh
var auditScript string

// callers returns " by " and the users who called an API according to the audit log, or "".
func (l *checker) callers(ctx context.Context, on model.HostID, api map[string]string) string {
	h := l.On(on)
	if h == nil {
		return ""
	}
	script := l.ob.Goal.LayoutOn(on).Script(service.Workloads + auditScript)
	r, _ := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script}}) // the names are optional
	who := map[string]bool{}
	for line := range bytes.Lines(r.Stdout) {
		var e struct {
			User      struct{ Username string }
			ObjectRef struct{ Resource, APIGroup, APIVersion string }
		}
		if of := &e.ObjectRef; json.Unmarshal(line, &e) == nil && of.Resource == api["resource"] && of.APIGroup == api["group"] &&
			of.APIVersion == api["version"] {
			who[e.User.Username] = true
		}
	}
	if len(who) == 0 {
		return ""
	}
	return " by " + some(slices.Collect(maps.Keys(who)))
}
