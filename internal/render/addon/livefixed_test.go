package addon

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
)

// fixedServers checks that KUBERNETES_SERVICE_HOST is found however a workload sets it.
func fixedServers(ctx context.Context, t *testing.T, c *kubeapi.Client) {
	create := func(collection, name, rest string) {
		body, err := yaml.YAMLToJSON(fmt.Appendf(nil, "{metadata: {name: %s}, %s}", name, rest))
		if err == nil {
			err = c.Rest.Post().AbsPath(collection).SetHeader("Content-Type", "application/json").Body(body).Do(ctx).Error()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Rest.Delete().AbsPath(collection, name).Do(ctx) })
	}
	workload := func(resource, name, spec, pod string) {
		create("/apis/apps/v1/namespaces/kube-system/"+resource, name, fmt.Sprintf("spec: {%s selector: {matchLabels: {a: %s}}, "+
			"template: {metadata: {labels: {a: %[2]s}}, spec: {nodeSelector: {run: nowhere}, %s}}}", spec, name, pod))
	}
	env := func(value string) string {
		return "[{name: c, image: i, env: [{name: KUBERNETES_SERVICE_HOST, " + value + "}]}]"
	}
	create("/api/v1/namespaces/kube-system/configmaps", "api", "data: {KUBERNETES_SERVICE_HOST: 10.0.0.2, KUBERNETES_SERVICE_PORT: '6443', "+
		`urls: 'https://10.0.0.2:2379', cni: '["https://10.0.0.2:2379", "https://10.0.0.2:23790"]', `+
		"longer: 'https://10.0.0.2:2379, https://[fd00::1]:2379'}")
	workload("daemonsets", "plugin", "", "containers: [{name: c, image: i, env: [{name: ETCD_CA, value: /ca}, "+
		"{name: ETCD_ENDPOINTS, valueFrom: {configMapKeyRef: {name: api, key: urls}}}]}]")
	workload("daemonsets", "init", "", "containers: [{name: d, image: i}], initContainers: "+env("value: 10.0.0.1"))
	workload("deployments", "from", "", "hostNetwork: true, containers: [{name: c, image: i, envFrom: [{configMapRef: {name: api}}, "+
		"{configMapRef: {name: absent, optional: true}}]}]")
	workload("deployments", "idle", "replicas: 0,", "containers: "+env("value: 10.0.0.1"))
	workload("deployments", "own", "", "containers: "+env("valueFrom: {fieldRef: {fieldPath: status.hostIP}}"))
	workload("statefulsets", "key", "", "containers: "+env("valueFrom: {configMapKeyRef: {name: api, key: KUBERNETES_SERVICE_HOST}}"))
	got, etcd, err := c.FixedServers(ctx)
	want := []kubeapi.FixedServer{{Workload: "DaemonSet kube-system/init", Host: "10.0.0.1"},
		{Workload: "Deployment kube-system/from", Host: "10.0.0.2", Port: "6443", ConfigMap: "kube-system/api", HostNetwork: true},
		{Workload: "StatefulSet kube-system/key", Host: "10.0.0.2", ConfigMap: "kube-system/api"}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	if !slices.Equal(etcd, []kubeapi.EtcdClient{{Workload: "DaemonSet kube-system/plugin", Variable: "ETCD_ENDPOINTS",
		URLs: "https://10.0.0.2:2379", ConfigMap: "kube-system/api", Path: "/apis/apps/v1/namespaces/kube-system/daemonsets/plugin"}}) {
		t.Fatalf("%+v", etcd)
	}

	for _, try := range []struct {
		recovery string
		want     bool
	}{{"first", true}, {"first", true}, {"later", false}} {
		if changed, err := c.SetEtcdURLs(ctx, etcd[0], "https://10.0.0.3:2379", try.recovery); changed != try.want || err != nil {
			t.Errorf("changed by the %s recovery: %v, %v", try.recovery, changed, err)
		}
	}
	data, err := c.ConfigMap(ctx, "kube-system", "api")
	edited := data["urls"] == "https://10.0.0.3:2379" && data["cni"] == `["https://10.0.0.3:2379", "https://10.0.0.2:23790"]`
	if err != nil || !edited || data["longer"] != "https://10.0.0.2:2379, https://[fd00::1]:2379" {
		t.Errorf("the edited ConfigMap: %v, %v", data, err)
	}
}
