package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
)

// serving lists the given items by resource name. Other resources do not exist.
func serving(items map[string]string) kubeapi.Getter {
	return func(_ context.Context, at string, _ map[string]string) ([]byte, error) {
		if text, found := items[path.Base(at)]; found {
			return []byte(`{"items": [` + text + `]}`), nil
		}
		return nil, fs.ErrNotExist
	}
}

// failWith fails as an API server does. Without a message, there is no response.
func failWith(message string) ([]byte, error) {
	if message == "" {
		return nil, context.DeadlineExceeded
	}
	return fmt.Appendf(nil, `{"status": "Failure", "message": %q}`, message), errors.New("request failed")
}

func TestAdmissionFailure(t *testing.T) {
	get := serving(map[string]string{"deployments": `{"metadata": {"namespace": "kube-system"}}, {"metadata": {"namespace": "shop"}}`})
	for _, c := range []struct {
		at, message    string
		found, unknown bool
	}{
		{at: "shop/deployments", message: "denied request: failed to configure binding: no params found", found: true},
		{at: "kube-system/pods", message: `Internal error occurred: failed calling webhook "a": x509: expired`, found: true},
		{at: "shop/services", message: "denied request: failed to configure policy: failed to find resource", found: true},
		{at: "shop/pods", message: `admission webhook "a" denied the request: the image is not signed`},
		{at: "shop/pods", message: `violates PodSecurity "restricted:latest"`},
		{at: "default/pods", message: "denied request: failed to configure binding: no params found"},
		{at: "shop/pods", unknown: true},
	} {
		got, err := admissionFailure(t.Context(), get, func(_ context.Context, collection, object string) ([]byte, error) {
			if !json.Valid([]byte(object)) {
				t.Errorf("invalid JSON: %s", object)
			}
			if strings.HasSuffix(collection, c.at) {
				return failWith(c.message)
			}
			return []byte(`{"status": {}}`), nil
		})
		if (got != "") != c.found || c.found && !strings.Contains(got, c.message) || (err != nil) != c.unknown {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestConversionFailures(t *testing.T) {
	const broken = `conversion webhook for example.com/v1, Kind=Widget failed: service "gone" not found`
	for _, c := range []struct {
		strategy, version, message string
		found, unknown             bool
	}{
		{strategy: "Webhook", version: "v2", message: broken, found: true},
		{strategy: "Webhook", version: "v0", message: broken}, // not served
		{strategy: "Webhook", version: "v2", unknown: true},
		{strategy: "None", version: "v2"},
	} {
		list := serving(map[string]string{"customresourcedefinitions": `{"spec": {"group": "example.com", "names": {"plural": "widgets"},
			"conversion": {"strategy": "` + c.strategy + `"},
			"versions": [{"name": "v0"}, {"name": "v1", "served": true}, {"name": "v2", "served": true}]}}`})
		got, err := conversionFailures(t.Context(), func(ctx context.Context, at string, params map[string]string) ([]byte, error) {
			if at == "/apis/example.com/"+c.version+"/widgets" {
				return failWith(c.message)
			}
			return list(ctx, at, params)
		})
		if (len(got) > 0) != c.found || (err != nil) != c.unknown {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestFullCIDRs(t *testing.T) {
	const (
		services = `{"spec": {"clusterIPs": ["10.96.0.1", "fd00::1"]}}, {"spec": {"clusterIPs": ["10.96.0.2", "fd00::2"]}},
			{"spec": {"clusterIPs": ["None"]}}`
		small = `{"spec": {"cidrs": ["10.96.0.0/30", "fd00::/126"]}}`
	)
	for name, c := range map[string]struct{ objects, configured, want string }{
		"IPv4 is full":       {objects: small, configured: "10.96.0.0/12", want: "10.96.0.0/30"},
		"a range was added":  {objects: small + `, {"spec": {"cidrs": ["10.97.0.0/24"]}}`},
		"plenty of room":     {objects: `{"spec": {"cidrs": ["10.96.0.0/12", "fd00::/64"]}}`},
		"no ServiceCIDR API": {configured: "10.96.0.0/30", want: "10.96.0.0/30"},
		"range unknown":      {},
		"the added range is being deleted": {want: "10.96.0.0/30",
			objects: small + `, {"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}, "spec": {"cidrs": ["10.97.0.0/24"]}}`},
	} {
		items := map[string]string{"services": services}
		if c.objects != "" {
			items["servicecidrs"] = c.objects
		}
		if got, err := fullCIDRs(t.Context(), serving(items), c.configured); err != nil || strings.Join(got, ",") != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}
