package upgrade

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
)

// read gets one object.
func (l *checker) read(ctx context.Context, on model.HostID, path string, into any) error {
	text, err := l.Get(ctx, on, path, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

type apiService struct {
	Metadata metav1.ObjectMeta
	Spec     struct{ Group, Version string }
}

// unstable finds objects of built-in APIs that may not survive the upgrade. Any minor version may be unable to read alpha objects, and a
// beta API is removed in a known minor version.
func (l *checker) unstable(ctx context.Context, on model.HostID) error {
	all, err := list[apiService](ctx, l, on, "/apis/apiregistration.k8s.io/v1/apiservices")
	for _, api := range all {
		alpha := strings.Contains(api.Spec.Version, "alpha")
		own := api.Metadata.Labels["kube-aggregator.kubernetes.io/automanaged"] == "onstart"
		if !own || !alpha && !strings.Contains(api.Spec.Version, "beta") {
			continue
		}
		var kinds metav1.APIResourceList
		name := api.Spec.Group + "/" + api.Spec.Version
		if err := l.read(ctx, on, "/apis/"+name, &kinds); err != nil {
			return err
		}
		for _, kind := range kinds.APIResources {
			ends := release.Ends(name, kind.Kind)
			if !slices.Contains(kind.Verbs, "list") || !alpha && (ends == "" || release.Minor(ends) > release.Minor(l.To)) {
				continue
			}
			// Every beta kind of old versions gets a successor in time, except for PodSecurityPolicy, which has its own check.
			if !alpha && (!release.Recent.In(ends) || release.RequestsItself(l.running(), api.Spec.Group, kind.Name)) {
				continue
			}
			// Skip a kind that has a stable version: that will serve it, and listing the beta version would count as a deprecated
			// request.
			var stable metav1.APIResourceList
			if !alpha && l.read(ctx, on, "/apis/"+api.Spec.Group+"/v1", &stable) == nil &&
				slices.ContainsFunc(stable.APIResources, func(r metav1.APIResource) bool { return r.Name == kind.Name }) {
				continue
			}
			switch objects, err := list[struct{}](ctx, l, on, "/apis/"+name+"/"+kind.Name); {
			case err != nil:
				return err
			case len(objects) == 0:
			case !alpha:
				l.before(release.Since(release.Minor(ends))).note(finding.Warning, "objects",
					"first upgrade to a minor version that serves a newer API version, and migrate them there",
					"there are %s of %s, which is no longer served in %s", kind.Name, name, ends)
			default:
				l.note(finding.Error, "objects", "delete them, unless the release notes say that they are still supported",
					"there are %s of %s, an alpha API, which another minor version may be unable to read", kind.Name, name)
			}
		}
	}
	return err
}
