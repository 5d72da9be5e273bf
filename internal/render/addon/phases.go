package addon

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/render/component"
)

// Kubeadm runs `kubeadm init phase` with each list of arguments, and returns the last output.
type Kubeadm func(phases ...[]string) ([]byte, error)

// cannotMigrate is how kubeadm refuses, before it changes anything, to update a CoreDNS whose tag is not its own version or an
// earlier release: a vendor's build, or a newer release.
const cannotMigrate = "unable to get list of changes to the configuration"

// RunPhases deploys an addon with kubeadm. If kubeadm refuses to update CoreDNS, the objects that it prints are applied instead.
func RunPhases(ctx context.Context, c *kubeapi.Client, of component.Inputs, run Kubeadm, phases [][]string) error {
	_, err := run(phases...)
	if exit, is := errors.AsType[*host.ExitError](err); !is || !strings.Contains(exit.Stderr, cannotMigrate) {
		return err
	}
	printed, err := run([]string{"addon", "coredns", "--print-manifest"})
	if err != nil {
		return err
	}
	objects, err := printedObjects(printed)
	if err != nil {
		return fmt.Errorf("read kubeadm's CoreDNS manifest: %w", err)
	}
	for _, o := range objects {
		switch u := o.(*unstructured.Unstructured); u.GetKind() {
		case "ConfigMap": // the Corefile may have been edited
		case "Deployment":
			err = replaceCoreDNS(ctx, c, of, u)
		default:
			u.SetResourceVersion("")
			err = c.Apply(ctx, []runtime.Object{u})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ProxyConfig returns the configuration that kubeadm would write to kube-proxy's ConfigMap.
func ProxyConfig(run Kubeadm) (string, error) {
	printed, err := run([]string{"addon", AddonKubeProxy, "--print-manifest"})
	if err != nil {
		return "", err
	}
	objects, err := printedObjects(printed)
	if err != nil {
		return "", fmt.Errorf("read kubeadm's kube-proxy manifest: %w", err)
	}

	for _, o := range objects {
		if text, found, _ := unstructured.NestedString(o.(*unstructured.Unstructured).Object, "data", "config.conf"); found {
			return text, nil
		}
	}
	return "", errors.New("kubeadm's kube-proxy manifest has no configuration")
}

var separator = regexp.MustCompile(`(?m)^---`)

// printedObjects skips kubeadm's messages about patches. kubeadm does not always end the line after a separator.
func printedObjects(printed []byte) ([]runtime.Object, error) {
	start := separator.FindIndex(printed)
	if start == nil {
		return nil, errors.New("it has no objects")
	}
	return manifest(separator.ReplaceAll(printed[start[0]:], []byte("---\n")))
}

// replaceCoreDNS keeps the current number of replicas unless a patch sets it, as kubeadm does.
func replaceCoreDNS(ctx context.Context, c *kubeapi.Client, of component.Inputs, d *unstructured.Unstructured) error {
	setsReplicas := func(p spec.Patch) bool { return bytes.Contains(p.Content, []byte("replicas")) }
	if !slices.ContainsFunc(of.PatchesFor(spec.PatchCoreDNS), setsReplicas) {
		_, replicas, err := c.Deployment(ctx, d.GetNamespace(), d.GetName())
		if err != nil {
			return err
		}
		if err := unstructured.SetNestedField(d.Object, int64(replicas), "spec", "replicas"); err != nil {
			return err
		}
	}
	return c.Replace(ctx, d)
}
