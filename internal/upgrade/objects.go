package upgrade

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/model"
)

// read gets one object.
func (l *look) read(ctx context.Context, on model.HostID, path string, into any) error {
	text, err := l.get(ctx, on, path, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

type apiService struct {
	Metadata metav1.ObjectMeta
	Spec     struct{ Group, Version string }
}

// unstable finds objects of Kubernetes' own alpha APIs: any minor may be unable to read them.
func (l *look) unstable(ctx context.Context, on model.HostID) error {
	all, err := list[apiService](ctx, l, on, "/apis/apiregistration.k8s.io/v1/apiservices")
	for _, api := range all {
		if api.Metadata.Labels["kube-aggregator.kubernetes.io/automanaged"] != "onstart" || !strings.Contains(api.Spec.Version, "alpha") {
			continue
		}
		var kinds metav1.APIResourceList
		name := api.Spec.Group + "/" + api.Spec.Version
		if err := l.read(ctx, on, "/apis/"+name, &kinds); err != nil {
			return err
		}
		for _, kind := range kinds.APIResources {
			if !slices.Contains(kind.Verbs, "list") {
				continue
			}
			if objects, err := list[struct{}](ctx, l, on, "/apis/"+name+"/"+kind.Name); err != nil {
				return err
			} else if len(objects) > 0 {
				l.note(Blocks, "objects", "delete them, unless the release notes say that they stay",
					"there are %s of %s, an alpha API, which another minor may be unable to read", kind.Name, name)
			}
		}
	}
	return err
}
