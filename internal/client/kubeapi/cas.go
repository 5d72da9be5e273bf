package kubeapi

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
)

// caCopy is a copy of one of the cluster's CAs in a ConfigMap.
type caCopy struct {
	namespace, name, key string
	update               func([]byte) ([]byte, bool)
}

// caCopies lists the copies that Kubernetes does not keep up to date. API servers add their CAs to extension-apiserver-authentication, but
// remove only expired ones, so aggregated API servers and the scheduler would accept a dropped CA for years.
func caCopies(keys pki.Shared) []caCopy {
	const authentication = "extension-apiserver-authentication"
	return []caCopy{
		{"kube-public", "cluster-info", "kubeconfig", func(text []byte) ([]byte, bool) { return kubeconfig.UpdateCAs(text, keys.CA.Update) }},
		{"kube-system", authentication, "client-ca-file", keys.CA.Update},
		{"kube-system", authentication, "requestheader-client-ca-file", keys.FrontProxyCA.Update},
	}
}

// HasOldCAs reports whether PublishCAs would change anything. It sends no request unless a CA has changed since the cluster was created.
func (c *Client) HasOldCAs(ctx context.Context, keys pki.Shared) (bool, error) {
	if keys.CA.Generation() == 0 && keys.FrontProxyCA.Generation() == 0 {
		return false, nil
	}
	for _, at := range caCopies(keys) {
		data, err := c.ConfigMap(ctx, at.namespace, at.name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		if _, old := at.update([]byte(data[at.key])); old {
			return true, nil
		}
	}
	return false, nil
}

// PublishCAs writes the current CA certificates to the ConfigMaps that have earlier ones.
func (c *Client) PublishCAs(ctx context.Context, keys pki.Shared) error {
	for _, at := range caCopies(keys) {
		err := c.EditConfigMap(ctx, at.namespace, at.name, at.key, func(old []byte) ([]byte, error) {
			text, _ := at.update(old)
			return text, nil
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// RootCA is the ConfigMap from which pods get the Kubernetes CA. The controller manager maintains one in each namespace.
const RootCA = "kube-root-ca.crt"

// CAReader is a pod that mounts the Kubernetes CA.
type CAReader struct {
	Pod
	Node  string
	Owner string // the UID of its controller; "" if evicting it would lose it or its work
	Ready bool
	// Old means that it was created before its namespace had the current CA certificates, and Early that this is not the case yet.
	Old, Early bool
	Recent     bool // it was created after that
	Plugin     bool // it belongs to the network plugin
	Services   bool // it is kube-proxy or cluster DNS, which implement Services
}

// CAReaders returns the pods that mount the Kubernetes CA and have not finished.
func (c *Client) CAReaders(ctx context.Context, ca pki.Signer) (readers []CAReader, err error) {
	var maps corev1.ConfigMapList
	if err := c.Read(ctx, "/api/v1/configmaps", map[string]string{"fieldSelector": "metadata.name=" + RootCA}, &maps); err != nil {
		return nil, err
	}
	since := map[string]time.Time{}
	for _, m := range maps.Items {
		if !ca.Outdates([]byte(m.Data["ca.crt"])) {
			since[m.Namespace] = changedAt(m.ManagedFields, "ca.crt")
		}
	}
	page := map[string]string{"fieldSelector": "status.phase!=Succeeded,status.phase!=Failed", "limit": "500"}
	for more := true; more; more = page["continue"] != "" {
		var pods corev1.PodList
		if err := c.Read(ctx, "/api/v1/pods", page, &pods); err != nil {
			return nil, err
		}
		for i := range pods.Items {
			if p := &pods.Items[i]; slices.ContainsFunc(p.Spec.Volumes, mountsRootCA) {
				readers = append(readers, caReader(p, since))
			}
		}
		page["continue"] = pods.Continue
	}
	return readers, nil
}

// caReader describes a pod. since has the time at which each namespace got the current CA certificates.
func caReader(p *corev1.Pod, since map[string]time.Time) CAReader {
	r := CAReader{Pod: Pod{Namespace: p.Namespace, Name: p.Name, Ending: p.DeletionTimestamp != nil}, Node: p.Spec.NodeName}
	if owner := metav1.GetControllerOf(p); owner != nil && owner.Kind != "Job" {
		r.Owner = string(owner.UID)
	}
	changed, current := since[p.Namespace]
	r.Ready, r.Plugin = PodReady(p) && !r.Ending, IsNetworkPlugin(*p)
	r.Services = IsKubeProxy(*p) || IsDNS(*p)
	r.Recent = current && p.CreationTimestamp.After(changed)
	r.Old = r.Node != "" && !r.Ending && !r.Recent
	r.Early = r.Old && !current
	return r
}

// RestartsForCA reports whether --restart-pods evicts a pod that is older than the Kubernetes CA's certificate.
func RestartsForCA(p *corev1.Pod) bool {
	finished := p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
	reader := caReader(p, nil)
	return !finished && reader.Old && reader.Owner != "" && slices.ContainsFunc(p.Spec.Volumes, mountsRootCA)
}

func mountsRootCA(v corev1.Volume) bool {
	return v.ConfigMap != nil && v.ConfigMap.Name == RootCA || v.Projected != nil &&
		slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool { return s.ConfigMap != nil && s.ConfigMap.Name == RootCA })
}
