package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/finding"
)

// adoptedDNS reports if an adopted CoreDNS will not be upgraded.
func (l *checker) adoptedDNS(ctx context.Context, on model.HostID) error {
	if l.ob.Goal.File.Spec.Adopted.PinsDNS() {
		l.note(finding.Note, "coredns", "upgrade it manually if you want to",
			"CoreDNS keeps its version, because spec.adopted.dnsImage has a tag")
		return nil
	}
	dns, err := kubeapi.ReadDNS(func(path string, into runtime.Object) error { return l.read(ctx, on, path, into) })
	name, _ := service.SplitImage(l.ob.Goal.Base.ImageCoreDNS)
	image := name + ":" + cmp.Or(l.ob.Goal.File.Spec.Artifacts.Versions["coredns"], release.Set(l.To)["coredns"])
	if _, why := dns.CorefileFor(image); why != nil && dns.Behind(image) {
		l.note(finding.Warning, "coredns", "upgrade it manually afterwards", "CoreDNS will not be upgraded: %v", why)
	}
	return err
}

// agents lists the DaemonSets other than kube-proxy, because there is no way to tell which Kubernetes versions they support.
func (l *checker) agents(ctx context.Context, on model.HostID) error {
	sets, err := list[appsv1.DaemonSet](ctx, l, on, "/apis/apps/v1/daemonsets")
	var names []string
	for _, d := range sets {
		if all := d.Spec.Template.Spec.Containers; d.Name != "kube-proxy" && len(all) > 0 {
			names = append(names, fmt.Sprintf("%s/%s (%s)", d.Namespace, d.Name, path.Base(all[0].Image)))
		}
	}
	if len(names) > 0 {
		l.note(finding.Warning, "agents", "check that they support "+release.Series(l.To),
			"these DaemonSets, such as network plugins and storage drivers, are not checked: %s", some(names))
	}
	return err
}

type definition struct {
	Metadata metav1.ObjectMeta
	Spec     struct {
		Versions []struct {
			Name   string
			Served bool
		}
	}
	Status struct{ StoredVersions []string }
}

// definitions finds custom resources that may be stored in a version that is no longer served.
func (l *checker) definitions(ctx context.Context, on model.HostID) error {
	all, err := list[definition](ctx, l, on, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions")
	for _, d := range all {
		for _, v := range d.Spec.Versions {
			if !v.Served && slices.Contains(d.Status.StoredVersions, v.Name) {
				l.note(finding.Warning, "objects", "migrate the stored objects before their operator drops that version",
					"%s may be stored as %s, which is no longer served", d.Metadata.Name, v.Name)
			}
		}
	}
	return err
}
