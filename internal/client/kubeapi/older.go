package kubeapi

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"path"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/util/lists"
)

// betaGroups are the API groups that old servers have only as v1beta1. The fields that quorate uses have the same names in both versions.
var betaGroups = []string{"admissionregistration.k8s.io", "apiextensions.k8s.io", "certificates.k8s.io", "policy"}

// olderServers is a transport that repeats a request in an older form if the server does not know the current one. It remembers
// nothing, because the server may be upgraded at any time.
type olderServers struct{ next http.RoundTripper }

// RoundTrip replaces server-side apply, on a server without it, by a merge patch or a creation. Unlike apply, those remove no fields.
func (t olderServers) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.inServedVersion(r)
	if err != nil || resp.StatusCode != http.StatusUnsupportedMediaType || r.Header.Get("Content-Type") != string(types.ApplyPatchType) {
		return resp, err
	}
	for _, method := range []string{http.MethodPatch, http.MethodPost, http.MethodPatch} { // another client may create it first
		resp.Body.Close()
		again, err := repeated(r, strings.NewReplacer())
		if err != nil {
			return nil, err
		}
		query, retryOn := again.URL.Query(), http.StatusNotFound
		query.Del("force")
		again.Method, again.URL.RawQuery = method, query.Encode()
		again.Header.Set("Content-Type", string(types.MergePatchType))
		if method == http.MethodPost {
			again.URL.Path, retryOn = path.Dir(r.URL.Path), http.StatusConflict
			again.Header.Set("Content-Type", runtime.ContentTypeJSON)
		}
		if resp, err = t.inServedVersion(again); err != nil || resp.StatusCode != retryOn {
			return resp, err
		}
	}
	return resp, nil
}

// inServedVersion sends a request, and repeats it with v1beta1 if the server lacks v1 of its group.
func (t olderServers) inServedVersion(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	group, hasBeta := lists.Find(betaGroups, func(g string) bool { return strings.HasPrefix(r.URL.Path+"/", "/apis/"+g+"/v1/") })
	if err != nil || resp.StatusCode != http.StatusNotFound || !hasBeta {
		return resp, err
	}
	body, err := io.ReadAll(resp.Body)
	if resp.Body.Close(); err != nil {
		return nil, err
	}
	var status metav1.Status
	if json.Unmarshal(body, &status) == nil && status.Details != nil && status.Details.Name != "" { // only an object is missing
		resp.Body = io.NopCloser(bytes.NewReader(body))
		return resp, nil
	}
	stable, beta := group+"/v1", group+"/v1beta1"
	again, err := repeated(r, strings.NewReplacer(`"apiVersion":"`+stable+`"`, `"apiVersion":"`+beta+`"`))
	if err != nil {
		return nil, err
	}
	again.URL.Path = strings.Replace(r.URL.Path, stable, beta, 1)
	return t.next.RoundTrip(again)
}

// repeated returns a copy of a request that was sent, with replacements in its body.
func repeated(r *http.Request, edit *strings.Replacer) (*http.Request, error) {
	var body []byte
	if r.GetBody != nil {
		reader, err := r.GetBody()
		if err != nil {
			return nil, err
		}
		defer reader.Close()
		if body, err = io.ReadAll(reader); err != nil {
			return nil, err
		}
	}
	again, err := http.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), strings.NewReader(edit.Replace(string(body))))
	if err == nil {
		again.Header = r.Header.Clone()
	}
	return again, err
}
