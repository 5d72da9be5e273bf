package scratch_test

import (
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	discovery "k8s.io/api/apidiscovery/v2"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/revision"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// With server-side apply switched off, the server also stands in for the versions that lack it.
func TestOldAPIServer(t *testing.T) {
	testenv.Slow(t, "starts an API server")
	binaries := scratchtest.Binaries(t)
	binaries[2].Path = testenv.InstallCondaForge(t, "kube-apiserver", "kubernetes-server=1.17.5")
	for _, gate := range []string{"ServerSideApply=true", "ServerSideApply=false"} {
		t.Run(gate, func(t *testing.T) {
			t.Parallel()
			s := testenv.Must(scratch.New())
			t.Cleanup(s.Close)
			api, err := s.Serve(t.Context(), binaries, "", testenv.Must(pki.NewShared(pki.Options{})).Encryption,
				scratch.Options{Version: "v1.17.5", Flags: map[string]string{"feature-gates": gate}})
			testenv.Check(t, err)
			testenv.Eventually(t, time.Minute, "a write", func() error { return api.TryWrite(t.Context()) })
			for name, test := range map[string]func(*testing.T, scratchtest.Cluster){
				"records": testRecords, "eviction": testEviction, "endpoints": testEndpoints, "discovery": testDiscovery, "egress": testEgress,
			} {
				t.Run(name, func(t *testing.T) { test(t, scratchtest.Cluster{API: api, Server: s}) })
			}
		})
	}
}

const system = "/api/v1/namespaces/kube-system/"

func testRecords(t *testing.T, c scratchtest.Cluster) {
	testenv.Check(t, c.API.PutCluster(t.Context(), []byte("first"), revision.Source{}))
	testenv.Check(t, c.API.PutDeparted(t.Context(), []kubeapi.Departed{{Name: "cp1"}}))
	testenv.Check(t, c.API.PutCluster(t.Context(), []byte("second"), revision.Source{}))
	if file, left, err := c.API.Kept(t.Context()); string(file) != "second" || len(left) != 1 {
		t.Errorf("%q, %v, %v", file, left, err)
	}
	stored := testenv.Must(c.Etcd(t).Get(t.Context(), "/registry"+kubeapi.KeptKey))
	if file, _, err := kubeapi.DecodeKept(stored.Kvs[0].Value); string(file) != "second" {
		t.Errorf("in etcd: %q, %v", file, err)
	}
	_, err := c.API.Renewals(t.Context())
	testenv.Check(t, err)
}

func testEviction(t *testing.T, c scratchtest.Cluster) {
	ctx := t.Context()
	c.Create(t, "/api/v1/nodes", `{"metadata":{"name":"w1"}}`)
	c.Create(t, system+"pods",
		`{"metadata":{"name":"web","labels":{"a":"b"}},"spec":{"nodeName":"w1","containers":[{"name":"c","image":"i"}]}}`)
	testenv.Must(c.API.Cordon(ctx, "w1"))
	node := testenv.Must(c.API.Nodes(ctx))[0]
	pod := testenv.Must(c.API.PodsOn(ctx, node))[0]
	budget := &policy.PodDisruptionBudget{}
	testenv.Check(t, json.Unmarshal([]byte(`{"apiVersion":"policy/v1","kind":"PodDisruptionBudget",
		"metadata":{"namespace":"kube-system","name":"web"},"spec":{"minAvailable":1,"selector":{"matchLabels":{"a":"b"}}}}`), budget))
	testenv.Check(t, c.API.Apply(ctx, []runtime.Object{budget}))
	testenv.Check(t, c.API.MergePatch(ctx, system+"pods/web/status", map[string]any{"status": map[string]any{"phase": "Running"}}))
	if held, err := c.API.Evict(ctx, pod); !strings.Contains(held, "disruption budget") {
		t.Errorf("with a budget: %q, %v", held, err)
	}
	testenv.Check(t, c.API.Delete(ctx, []runtime.Object{budget}))
	if _, err := c.API.Raw(ctx, "/apis/policy/v1/namespaces/kube-system/poddisruptionbudgets/web", nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the deleted budget: %v", err)
	}
	if refusal, err := c.API.DryRunEviction(ctx, pod); err != nil || refusal.Reason != "" || testenv.Must(c.API.PodsOn(ctx, node))[0].Ending {
		t.Errorf("a dry run: %v, %v", refusal, err)
	}
	if held, err := c.API.Evict(ctx, pod); !testenv.Must(c.API.PodsOn(ctx, node))[0].Ending {
		t.Errorf("without a budget: %q, %v", held, err)
	}
	testenv.Check(t, c.API.DeletePodsOn(ctx, "w1"))
}

func testEndpoints(t *testing.T, c scratchtest.Cluster) {
	c.Create(t, system+"endpoints", `{"metadata":{"name":"dns"},"subsets":[{"addresses":[{"ip":"10.244.0.2","nodeName":"w1"}],
		"notReadyAddresses":[{"ip":"10.244.0.3"}],"ports":[{"name":"dns","port":53}]}]}`)
	all, err := kubeapi.EndpointSlices(t.Context(), c.API.Raw, "kube-system", "dns")
	if len(all) != 1 || len(all[0].Endpoints) != 1 || *all[0].Endpoints[0].NodeName != "w1" || *all[0].Ports[0].Port != 53 {
		t.Errorf("%v, %v", all, err)
	}
}

func testDiscovery(t *testing.T, c scratchtest.Cluster) {
	apps, _ := lists.Find(testenv.Must(c.API.Groups(t.Context())), func(g discovery.APIGroupDiscovery) bool { return g.Name == "apps" })
	if !slices.ContainsFunc(apps.Versions[0].Resources, func(r discovery.APIResourceDiscovery) bool {
		return r.ResponseKind.Kind == "Deployment" && r.Scope == discovery.ScopeNamespace && len(r.Subresources) == 2
	}) {
		t.Error(apps)
	}
}

// The webhook is a port of this test. Its URL has the unspecified address, because loopback is exempt from proxies.
func testEgress(t *testing.T, c scratchtest.Cluster) {
	hook := httptest.NewServer(nil)
	defer hook.Close()
	const schema = `"served":true,"schema":{"openAPIV3Schema":{"type":"object"}}`
	c.Create(t, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", `{"metadata":{"name":"things.example.com"},"spec":{
		"group":"example.com","scope":"Cluster","names":{"plural":"things","kind":"Thing"},
		"versions":[{"name":"v1","storage":true,`+schema+`},{"name":"v2",`+schema+`}],
		"conversion":{"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],
		"clientConfig":{"url":"https://0.0.0.0:`+strconv.Itoa(hook.Listener.Addr().(*net.TCPAddr).Port)+`"}}}}}`)
	testenv.Eventually(t, time.Minute, "the kind is served", func() error {
		_, err := c.API.Raw(t.Context(), "/apis/example.com/v1/things", nil)
		return err
	})
	c.Create(t, "/apis/example.com/v1/things", `{"apiVersion":"example.com/v1","kind":"Thing","metadata":{"name":"one"}}`)
	if body, _ := c.API.Raw(t.Context(), "/apis/example.com/v2/things", nil); !strings.Contains(string(body), "proxyconnect") {
		t.Errorf("%s", body)
	}
}
