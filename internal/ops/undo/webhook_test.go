package undo

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

const webhook = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hooked}
webhooks:
- name: secrets.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {url: %q, caBundle: %s}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: hooked}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [secrets]}]
`

// A webhook for Secrets works only while its Deployment exists, which was deleted with them.
func testWebhook(t *testing.T, c *cluster) {
	const ns = "hooked"
	c.namespace(t, ns, join(web, password, "{apiVersion: example.com/v1, kind: Database, metadata: {name: main}}\n"))
	var denies atomic.Bool
	deployment := c.path(t, "deploy/web", ns)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review map[string]any
		if _, err := c.api.Object(r.Context(), deployment); err != nil || json.NewDecoder(r.Body).Decode(&review) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		review["response"] = map[string]any{"uid": text(review, "request", "uid"), "allowed": !denies.Load(),
			"status": map[string]any{"message": "hunter2 is too weak"}}
		_ = json.NewEncoder(w).Encode(review)
	}))
	defer server.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	c.apply(t, "", fmt.Sprintf(webhook, server.URL, base64.StdEncoding.EncodeToString(ca)))
	c.delete(t, ns, "deploy/web", "secret/password", "database/main")
	testenv.Eventually(t, patience, "the webhook to take effect", func() error {
		if _, err := c.api.DryRunCreate(t.Context(), c.path(t, "secrets/", ns), `{"metadata": {"name": "probe"}}`); err == nil {
			return errors.New("a Secret is accepted")
		}
		return nil
	})

	withDatabase := func() *Job {
		j := c.job(t, "ns/hooked", "")
		j.Include = []Ref{{resource: resource{Group: "example.com", Resource: "databases"}}}
		return j
	}
	denies.Store(true)
	err := plan(t, withDatabase()).Apply(t.Context(), progress(t))
	if err == nil || !strings.Contains(err.Error(), "Secret hooked/password: refused") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("a Secret that the webhook denies: %v", err)
	}
	if c.get(t, "deploy/web", ns) == nil || c.get(t, "database/main", ns) != nil {
		t.Error("want the webhook's Deployment, but not the custom resource without its Secret")
	}
	denies.Store(false)
	says(t, undo(t, withDatabase()), map[string]string{"Secret password": Create, "Database main": Create, "Deployment web": Keep})
	c.expect(t, "secret/password", ns, "data.password", encoded)

	server.Close() // it stays down, until the user removes it
	c.delete(t, ns, "secret/password", "database/main")
	j := withDatabase()
	j.Timeout = time.Second
	if err := plan(t, j).Apply(t.Context(), progress(t)); err == nil || !strings.Contains(err.Error(), "failed calling webhook") ||
		c.get(t, "database/main", ns) != nil {
		t.Errorf("a webhook that is down: %v", err)
	}
	c.delete(t, "", "validatingwebhookconfiguration/hooked")
	says(t, undo(t, withDatabase()), map[string]string{"Secret password": Create, "Database main": Create})
}
