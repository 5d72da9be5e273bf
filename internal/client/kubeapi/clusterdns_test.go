package kubeapi

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestDNSPods(t *testing.T) {
	pod := func(app string) corev1.Pod {
		return corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: app, Labels: map[string]string{"k8s-app": app}}}
	}
	service := func(name string, port int32, selector map[string]string) corev1.Service {
		return corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}, Spec: corev1.ServiceSpec{
			ClusterIP: "10.96.0.10", Ports: []corev1.ServicePort{{Port: port, Protocol: corev1.ProtocolUDP}}, Selector: selector}}
	}
	usual, chart, syslog := pod("kube-dns"), pod("coredns"), pod("syslog")
	evicted := pod("kube-dns")
	evicted.Status.Phase = corev1.PodFailed
	ofChart, ofSyslog := service("names", 53, chart.Labels), service("logs", 514, syslog.Labels)

	for name, c := range map[string]struct {
		pods     []corev1.Pod
		services []corev1.Service
		want     []string
	}{
		"no Service":                 {[]corev1.Pod{usual, syslog}, nil, []string{"kube-dns"}},
		"a second DNS server":        {[]corev1.Pod{usual, chart}, []corev1.Service{ofChart}, []string{"kube-dns"}},
		"another label":              {[]corev1.Pod{chart, syslog}, []corev1.Service{ofSyslog, ofChart}, []string{"coredns"}},
		"a leftover pod":             {[]corev1.Pod{evicted, chart}, []corev1.Service{ofChart}, []string{"coredns"}},
		"a Service with no selector": {[]corev1.Pod{syslog}, []corev1.Service{service("kube-dns", 53, nil)}, nil},
		"no DNS":                     {[]corev1.Pod{syslog}, []corev1.Service{ofSyslog}, nil},
	} {
		pods, err := clientOf(t, c.pods, c.services).DNSPods(t.Context())
		if got := lists.Map(pods, func(p corev1.Pod) string { return p.Name }); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, c.want)
		}
	}
}

// clientOf returns a client of a server that lists pods by their labels, and Services.
func clientOf(t *testing.T, pods []corev1.Pod, services []corev1.Service) *Client {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		selector, err := labels.Parse(r.URL.Query().Get("labelSelector"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		var list any = corev1.PodList{Items: lists.Where(pods, func(p corev1.Pod) bool { return selector.Matches(labels.Set(p.Labels)) })}
		if strings.HasSuffix(r.URL.Path, "/services") {
			list = corev1.ServiceList{Items: services}
		}

		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(list); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)

	rc, err := restClient(server.URL, http.DefaultTransport)
	testenv.Check(t, err)
	return &Client{Rest: rc}
}
