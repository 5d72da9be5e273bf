package kubeapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/coredns/corefile-migration/migration"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/node/service"
)

// The API paths of kubeadm's CoreDNS.
const (
	dnsPath      = "/apis/apps/v1/namespaces/kube-system/deployments/coredns"
	corefilePath = "/api/v1/namespaces/kube-system/configmaps/coredns"
)

// FoundDNS is an adopted CoreDNS.
type FoundDNS struct {
	Image    string // "" if there is none
	Corefile string
	Rolling  bool // old pods remain
}

// ReadDNS reads the CoreDNS deployment with a function that gets one object.
func ReadDNS(get func(path string, into runtime.Object) error) (is FoundDNS, err error) {
	var d appsv1.Deployment
	var m corev1.ConfigMap
	deploymentErr := get(dnsPath, &d)
	corefileErr := get(corefilePath, &m)
	if err = cmp.Or(deploymentErr, corefileErr); errors.Is(err, fs.ErrNotExist) {
		return is, nil
	}
	for _, c := range d.Spec.Template.Spec.Containers {
		if c.Name == "coredns" {
			is.Image = c.Image
		}
	}
	is.Corefile = m.Data["Corefile"]
	is.Rolling = !d.Spec.Paused && (d.Status.ObservedGeneration < d.Generation || d.Status.Replicas > d.Status.UpdatedReplicas)
	return is, err
}

// FoundDNS reads the adopted CoreDNS from the cluster.
func (c *Client) FoundDNS(ctx context.Context) (FoundDNS, error) {
	return ReadDNS(func(path string, into runtime.Object) error { return c.get(ctx, path, into) })
}

func dnsVersion(image string) string { return strings.TrimPrefix(service.ImageVersion(image), "v") }

// Behind reports whether the given image is a newer version, or the same one in kubeadm's new default registry.
func (d FoundDNS) Behind(image string) bool {
	return d.Image != "" && release.Compare(dnsVersion(d.Image), dnsVersion(image)) < 0 || d.onlyMoves(image)
}

func (d FoundDNS) onlyMoves(image string) bool {
	return dnsVersion(d.Image) == dnsVersion(image) && service.ChangesRegistry(d.Image, image) &&
		strings.HasPrefix(image, release.Registry(release.NewRegistry.String()))
}

// CorefileFor migrates the Corefile for a newer image, or returns why that is impossible. The text is unchanged unless it uses
// something that was removed.
func (d FoundDNS) CorefileFor(image string) (string, error) {
	is, _ := service.SplitImage(d.Image)
	if ours, _ := service.SplitImage(image); !service.SameImage(is, ours) {
		return "", fmt.Errorf("its image is %s, and the new one would be %s", is, ours)
	}
	from, to := dnsVersion(d.Image), dnsVersion(image)
	unknown, err := migration.Unsupported(from, to, d.Corefile)
	if err != nil {
		return "", err
	} else if len(unknown) > 0 {
		return "", fmt.Errorf("its Corefile contains %q, and quorate does not know whether %s supports it",
			strings.TrimSpace(unknown[0].Plugin+" "+unknown[0].Option), to)
	}
	notices, err := migration.Deprecated(from, to, d.Corefile)
	if !slices.ContainsFunc(notices, func(n migration.Notice) bool { return n.Severity == migration.SevRemoved }) {
		return d.Corefile, err
	}
	return migration.Migrate(from, to, d.Corefile, false)
}

// UpgradeDNS sets a newer image. If the Corefile has to change, the old one is kept next to it.
func (c *Client) UpgradeDNS(ctx context.Context, is FoundDNS, image string) error {
	text, err := is.CorefileFor(image)
	if err == nil && text != is.Corefile {
		err = c.MergePatch(ctx, corefilePath, map[string]any{"data": map[string]string{"Corefile": text, "Corefile-" +
			dnsVersion(is.Image): is.Corefile}})
	}
	if err != nil {
		return fmt.Errorf("upgrade CoreDNS: %w", err)
	}
	if !is.onlyMoves(image) {
		image = service.Retagged(is.Image, image)
	}
	return c.setImage(ctx, dnsPath, "coredns", image)
}
