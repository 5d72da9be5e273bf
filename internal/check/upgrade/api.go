package upgrade

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"io/fs"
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

// listIfServed is like list, but finds no objects of an API that the server lacks.
func listIfServed[T any](ctx context.Context, l *checker, on model.HostID, path string) ([]T, error) {
	all, err := list[T](ctx, l, on, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return all, err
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

// samples returns the labels of the samples that are not 0, of the metrics whose lines start with a prefix.
func samples(metrics []byte, prefix string) (out []map[string]string) {
	for line := range strings.Lines(string(metrics)) {
		if !strings.HasPrefix(line, prefix) || strings.HasSuffix(strings.TrimSpace(line), " 0") {
			continue
		}
		labels := map[string]string{}
		for _, m := range metricLabel.FindAllStringSubmatch(line, -1) {
			labels[m[1]] = m[2]
		}
		out = append(out, labels)
	}
	return out
}

// deprecated finds requests to APIs that the upgrade removes. A server remembers each until it restarts, even if the client is long gone.
// So only an open watch blocks, and only for the removals of old versions, which break many controllers.
func (l *checker) deprecated(ctx context.Context, on model.HostID) error {
	if l.crosses(release.DeprecatedAPIMetric) {
		l.note(finding.Warning, "apis", "check again at "+release.Upgrades.String(),
			"API servers before %s do not report which deprecated APIs are in use", release.DeprecatedAPIMetric)
		return nil
	}
	oldest := cmp.Or(l.From...) // an interrupted upgrade leaves its controllers running
	text, err := l.Get(ctx, on, "/metrics", nil)
	open := samples(text, "apiserver_longrunning_") // old versions call it a gauge, and newer ones requests
	for _, of := range samples(text, "apiserver_requested_deprecated_apis{") {
		removal := of["removed_release"]
		gone := release.Since(release.Minor(removal))
		if gone == 0 || !gone.In(l.To) || release.RequestsItself(oldest, of["group"], of["resource"]) {
			continue
		}
		const fix = "move its clients to a newer version; the audit log annotates their requests with k8s.io/removed-release"
		api, by := of["resource"]+" of "+path.Join(of["group"], of["version"]), l.callers(ctx, on, of)
		if !release.Recent.In(removal) && slices.ContainsFunc(open, func(w map[string]string) bool {
			return w["group"] == of["group"] && w["version"] == of["version"] && w["resource"] == of["resource"]
		}) {
			l.before(gone).under("running clients use APIs that are removed in "+removal, api+by).
				note(finding.Error, "apis", fix, "%s is in use%s and is removed in %s", api, by, removal)
		} else {
			l.before(gone).under("these APIs were requested and are removed in "+removal, api+by).
				note(finding.Warning, "apis", fix, "%s was requested%s and is removed in %s", api, by, removal)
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
