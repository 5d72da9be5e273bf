package addons

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/testenv"
)

const oldProxyConfig = "mode: iptables # as adopted\n"

// proxyCluster is an API server whose kube-proxy pods are replaced at once. The one on the node broken exits with any new setting.
type proxyCluster struct {
	config   corev1.ConfigMap
	loaded   map[string]string
	started  map[string]time.Time
	restarts int
	broken   string
	env      remote.Env
}

func (p *proxyCluster) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	var err error
	switch name := path.Base(r.URL.Path); {
	case r.Method == http.MethodPatch:
		err = json.NewDecoder(r.Body).Decode(&p.config)
	case r.Method == http.MethodDelete:
		p.restarts++
		p.loaded[name] = p.config.Data["config.conf"]
	case name == "kube-proxy":
		err = json.NewEncoder(w).Encode(p.config)
	case name == "quorate-cluster":
		w.WriteHeader(http.StatusNotFound)
	case name == "pods" && !r.URL.Query().Has("fieldSelector"):
		var all corev1.PodList
		for node, at := range p.started {
			state := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(at)}}
			all.Items = append(all.Items, corev1.Pod{Spec: corev1.PodSpec{NodeName: node},
				Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{State: state}}}})
		}
		err = json.NewEncoder(w).Encode(all)
	case name == "pods":
		node, state := strings.TrimPrefix(r.URL.Query().Get("fieldSelector"), "spec.nodeName="), "running"
		if node == p.broken && p.loaded[node] != oldProxyConfig {
			state = "terminated"
		}
		fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "PodList", "items": [{"metadata": {"namespace": "kube-system", "name": %q, "uid": "%d"},
"status": {"phase": "Running", "containerStatuses": [{"state": {%q: {}}}]}}]}`, node, p.restarts, state)
	}
	return w.Result(), err
}

func newProxyCluster(t *testing.T, broken string) (*proxyCluster, *kubeapi.Client) {
	t.Helper()
	p := &proxyCluster{loaded: map[string]string{}, broken: broken}
	p.config.Data = map[string]string{"config.conf": oldProxyConfig}
	scheme := runtime.NewScheme()
	testenv.Check(t, corev1.AddToScheme(scheme))
	c := &kubeapi.Client{Rest: testenv.Must(rest.UnversionedRESTClientForConfigAndClient(&rest.Config{Host: "http://localhost", QPS: -1,
		ContentConfig: rest.ContentConfig{NegotiatedSerializer: serializer.NewCodecFactory(scheme).WithoutConversion()}},
		&http.Client{Transport: p}))}
	g := &goal.Goal{Want: model.New("test")}
	g.File = &spec.Cluster{Spec: spec.Spec{KubeProxyConfiguration: map[string]any{"oomScoreAdj": 1}}}
	for _, id := range []model.HostID{"w1", "w2", "w3"} {
		g.Want.Put(id, model.Host{Roles: model.Worker})
	}
	p.env = remote.Env{Goal: g, API: func(context.Context) (*kubeapi.Client, error) { return c, nil }}
	return p, c
}

func (p *proxyCluster) configure(ctx context.Context, node string) error {
	h := hosttest.New(node)
	h.Handle(hosttest.Frames(map[string]string{
		"output": "iptables\nkubeproxy_sync_proxy_rules_last_timestamp_seconds{ip_family=\"IPv4\"} 1.7e+09\n"}))
	p.env.Host = h
	return ConfigureProxy{Host: precond.Host{ID: model.HostID(node)}}.Do(ctx, p.env)
}

func TestProxyFailureIsReverted(t *testing.T) {
	for broken, before := range map[string][]string{"w1": nil, "w2": {"w1"}} {
		p, c := newProxyCluster(t, broken)
		testenv.Must(beginRollout(t.Context(), p.env, c)) // by a run that was killed
		for _, node := range before {
			testenv.Check(t, p.configure(t.Context(), node))
		}
		err := p.configure(t.Context(), broken)
		is := testenv.Must(c.ProxyConfig(t.Context()))
		if !errors.Is(err, remote.ErrBlocked) || is.Text != oldProxyConfig || p.loaded[broken] != is.Text || !slices.Equal(is.Pending, before) {
			t.Errorf("%s: %v\nConfigMap: %+v\nnodes: %q", broken, err, is, p.loaded)
		}
	}
}

func TestProxyRestartsOncePerNode(t *testing.T) {
	p, c := newProxyCluster(t, "")
	for _, node := range []string{"w1", "w1", "w2", "w3", "w3"} {
		testenv.Check(t, p.configure(t.Context(), node))
	}
	if is := testenv.Must(c.ProxyConfig(t.Context())); p.restarts != 3 || len(is.Pending) > 0 || !strings.Contains(p.loaded["w3"], "oom") {
		t.Errorf("%d restarts\nConfigMap: %+v\nnodes: %q", p.restarts, is, p.loaded)
	}
}

func TestUntriedProxySettingLeavesWithItsKey(t *testing.T) {
	p, c := newProxyCluster(t, "")
	testenv.Must(beginRollout(t.Context(), p.env, c))
	p.env.Goal.File.Spec.KubeProxyConfiguration = nil
	if err := p.configure(t.Context(), "w1"); err != nil || p.loaded["w1"] != "mode: iptables\n" {
		t.Errorf("%v: %q", err, p.loaded)
	}
}

func TestProxyThatRestartedDuringATrialIsReplaced(t *testing.T) {
	p, c := newProxyCluster(t, "w1")
	testenv.Must(beginRollout(t.Context(), p.env, c))
	p.started = map[string]time.Time{"w2": time.Now().Add(-time.Hour), "w3": time.Now()}
	testenv.Contains(t, fmt.Sprint(p.configure(t.Context(), "w1")), "kube-proxy on w3 may not have them")
	p.env.Goal.File.Spec.KubeProxyConfiguration = nil
	for _, node := range []string{"w2", "w3"} {
		testenv.Check(t, p.configure(t.Context(), node))
	}
	if p.loaded["w2"] != "" || p.loaded["w3"] != oldProxyConfig {
		t.Errorf("nodes: %q", p.loaded)
	}
}
