package remotetest

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/testenv"
)

// CreateFiles creates files below a directory, given their relative paths and contents.
func CreateFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for p, text := range files {
		p = filepath.Join(dir, p)
		if err := os.MkdirAll(filepath.Dir(p), 0o750); err != nil {
			t.Fatal(err)
		}
		testenv.WriteFile(t, p, text, 0o640)
	}
}

// FakeAPI returns an Env.API whose server responds with the status code and object from respond.
func FakeAPI(t *testing.T, respond func(*http.Request) (int, any)) func(context.Context) (*kubeapi.Client, error) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code, object := respond(r)
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		json.NewEncoder(w).Encode(object)
	}))
	t.Cleanup(server.Close)
	client, err := rest.RESTClientFor(&rest.Config{Host: server.URL, ContentConfig: rest.ContentConfig{
		GroupVersion: &corev1.SchemeGroupVersion, NegotiatedSerializer: scheme.Codecs.WithoutConversion()}})
	if err != nil {
		t.Fatal(err)
	}
	return func(context.Context) (*kubeapi.Client, error) { return &kubeapi.Client{Rest: client}, nil }
}

// Recording returns an environment whose host accepts every script, and the scripts that it has received.
func Recording() (remote.Env, *[]string) {
	h, scripts := hosttest.New("cp1"), new([]string)
	h.Handle(func(_ context.Context, c host.Cmd, stdin []byte) (host.Result, error) {
		*scripts = append(*scripts, strings.Join(c.Args, " ")+string(stdin))
		return hosttest.Framed(stdin, "output", "")
	})
	g := &goal.Goal{Layout: layout.Kubeadm(), File: &spec.Cluster{}, Hosts: map[model.HostID]*goal.Host{"cp1": {}}}
	return remote.Env{Host: h, Have: model.New("t"), Goal: g, Keep: func(string, string) {}}, scripts
}
