package kubeapi

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	admission "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	discovery "k8s.io/api/discovery/v1"

	"quorate.dev/quorate/internal/util/lists"
)

// Getter reads a path from an API server, as Client.Raw does.
type Getter func(ctx context.Context, path string, params map[string]string) ([]byte, error)

// List reads the objects of a collection page by page, and returns those that keep accepts; nil accepts all.
func List[T any](ctx context.Context, get Getter, path string, selectors map[string]string, keep func(T) bool) (all []T, err error) {
	params := map[string]string{"limit": "500"}
	for maps.Copy(params, selectors); ; {
		text, err := get(ctx, path, params)
		if err != nil {
			return all, err
		}
		var page struct {
			Metadata struct{ Continue string }
			Items    []T
		}
		if err := json.Unmarshal(text, &page); err != nil {
			return all, fmt.Errorf("read %s: %w", path, err)
		}
		all = append(all, slices.DeleteFunc(page.Items, func(one T) bool { return keep != nil && !keep(one) })...)
		if params["continue"] = page.Metadata.Continue; page.Metadata.Continue == "" {
			return all, nil
		}
	}
}

// Webhook is an admission webhook that a Service backs. Kind is "validating" or "mutating".
type Webhook struct {
	Kind, Configuration, Name, Service string
	HasRules                           bool // without rules it matches no request
	Available                          bool // its Service has a ready endpoint
}

// Problem describes a webhook that UnavailableWebhooks returned.
func (w Webhook) Problem() string {
	return fmt.Sprintf("the %s webhook %s fails closed and its Service %s has no ready endpoint, so the requests it matches are rejected",
		w.Kind, w.Name, w.Service)
}

// Fix returns the advice that goes with Problem.
func (w Webhook) Fix() string {
	return "restore its pods; if they are gone for good, run `kubectl delete " + w.Kind + "webhookconfiguration " + w.Configuration + "`"
}

// WebhookConfigurations lists the mutating or validating configurations. It decodes both into the validating type, whose fields they
// share.
func WebhookConfigurations(ctx context.Context, get Getter, kind string) ([]admission.ValidatingWebhookConfiguration, error) {
	path := "/apis/admissionregistration.k8s.io/v1/" + kind + "webhookconfigurations"
	return List[admission.ValidatingWebhookConfiguration](ctx, get, path, nil, nil)
}

// UnavailableWebhooks returns the webhooks that fail closed and whose Service has no ready endpoint.
func UnavailableWebhooks(ctx context.Context, get Getter) ([]Webhook, error) {
	all, err := Webhooks(ctx, get)
	return lists.Where(all, func(w Webhook) bool { return !w.Available }), err
}

// Webhooks returns the webhooks that fail closed.
func Webhooks(ctx context.Context, get Getter) (out []Webhook, err error) {
	for _, kind := range []string{"mutating", "validating"} {
		all, err := WebhookConfigurations(ctx, get, kind)
		if err != nil {
			return out, err
		}
		for _, c := range all {
			for _, w := range c.Webhooks {
				to := w.ClientConfig.Service
				if to == nil || w.FailurePolicy != nil && *w.FailurePolicy == admission.Ignore {
					continue
				}
				ok, err := available(ctx, get, to.Namespace, to.Name)
				if err != nil {
					return out, err
				}
				out = append(out, Webhook{kind, c.Name, w.Name, to.Namespace + "/" + to.Name, len(w.Rules) > 0, ok})
			}
		}
	}
	return out, nil
}

// available reports whether a Service has a ready endpoint or points outside the cluster.
func available(ctx context.Context, get Getter, namespace, name string) (bool, error) {
	all, err := EndpointSlices(ctx, get, namespace, name)
	ready := slices.ContainsFunc(all, func(s discovery.EndpointSlice) bool {
		return slices.ContainsFunc(s.Endpoints, func(e discovery.Endpoint) bool { return e.Conditions.Ready == nil || *e.Conditions.Ready })
	})
	if err != nil || ready {
		return ready, err
	}
	external, err := List(ctx, get, "/api/v1/namespaces/"+namespace+"/services", map[string]string{"fieldSelector": "metadata.name=" + name},
		func(s corev1.Service) bool { return s.Spec.ExternalName != "" })
	return len(external) > 0, err
}
