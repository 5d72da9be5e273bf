package support

import (
	"cmp"
	"reflect"
	"strings"
	"testing"

	clientauthentication "k8s.io/client-go/pkg/apis/clientauthentication/v1"
	"k8s.io/client-go/rest"
	clientcmd "k8s.io/client-go/tools/clientcmd/api/v1"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
)

func TestScrub(t *testing.T) {
	for _, text := range []string{"-----BEGIN EC PRIVATE KEY-----\nhush\n-----END EC PRIVATE KEY-----", "is eyJhbGciOiJS.eyJhdWQ.hush",
		"join abcdef.0123456789abhush", "via http://me:a@hush@proxy:3128/", "- Bearer 1234hush", `{\"password\":\"a hush\"}`,
		`{\\\"password\\\":\\\"hush\\\"}`,
		"--oidc-client-secret=hush", "AWS_SECRET_ACCESS_KEY = hush", "a known-hush", "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0whush"} {
		if got := scrub(text, []string{"known-hush"}); strings.Contains(got, "hush") {
			t.Errorf("%q is left", got)
		}
	}
	for _, text := range []string{"--enable-bootstrap-token-auth=true", "--tls-private-key-file=/etc/kubernetes/pki/apiserver.key",
		"container " + strings.Repeat("0a", 32), `Get "https://10.0.0.1:6443/api/v1/namespaces/default/services/kubernetes": EOF`} {
		if got := scrub(text, []string{"", "true"}); got != text {
			t.Errorf("%q has become %q", text, got)
		}
	}
}

// The tags of the types that can be imported, and those of the kubelet's, the scheduler's and kubeadm's internal types.
func TestFieldsWithDataPolicy(t *testing.T) {
	names := []string{"staticPodURLHeader", "manifest-url-header", "keyData", "tlsBootstrapToken", "caCertHashes", "serviceAccountToken"}
	for _, of := range []any{clientcmd.AuthInfo{}, rest.Config{}, rest.TLSClientConfig{}, clientauthentication.ExecCredentialStatus{}} {
		for f := range reflect.TypeOf(of).Fields() {
			if key, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.Tag.Get("datapolicy") != "" {
				names = append(names, f.Name, cmp.Or(key, f.Name))
			}
		}
	}
	for _, name := range names {
		for _, form := range []string{"NAME: hush\nkept: 1\n", "NAME:\n  X-Auth:\n  - hush\n\n  - hush\nkept: 1\n",
			"a:\n  NAME:\n  - hush\n  kept: 1",
			"- NAME: |\r\n    hush\r\n  kept: 1\n", "{\n \"NAME\": {\n  \"X\": [\"hush\"]\n },\n \"kept\": 1\n}",
			"kept {NAME:map[X:[hush]]}",
			"--NAME=X:hush\n--kept", "--NAME\nX:hush\n--kept", `kept FLAG: --NAME="hush"`} {
			if got := scrub(strings.ReplaceAll(form, "NAME", name), nil); strings.Contains(got, "hush") || !strings.Contains(got, "kept") {
				t.Errorf("%s in %q has become %q", name, form, got)
			}
		}
	}
}

func TestCredentialsOfTheFileAreRemovedFromLogs(t *testing.T) {
	file := &spec.Cluster{Spec: spec.Spec{KubeletConfiguration: map[string]any{"staticPodURLHeader": map[string]any{"X": []any{"hush-one"}}},
		Hosts: []spec.Host{{Kubelet: &spec.HostKubelet{ExtraArgs: map[string]spec.Values{"manifest-url-header": {"A:hush-two,B:hush-three"}}}}}}}
	_, known := withoutSecrets(&goal.Goal{File: file})
	if got := scrub("rejected hush-one, hush-two and hush-three", known); got != "rejected REMOVED, REMOVED and REMOVED" {
		t.Error(got)
	}
}
