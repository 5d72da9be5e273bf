package drill

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/wait"
)

// The canary is a Deployment that represents the cluster's workloads. It serves the health endpoint of the CoreDNS image, which a
// cluster already has for its architectures, even without a registry.
const (
	canaryName = "quorate-drill"
	// toleration is how long its pods stay on a lost node; Kubernetes' default is 300 s.
	toleration  = 5 * time.Second
	canaryLimit = time.Minute
)

//go:embed canary.yaml
var canaryText string

// canary describes the deployed canary and how to reach it.
type canary struct {
	clusterIP, nodePort string
	replicas            int
	label               string // selects its pods in this drill
}

// placeCanary deploys the canary and waits until its pods are ready: one on a worker that a fault takes down, and none on other affected
// hosts.
func placeCanary(ctx context.Context, api *kubeapi.Client, setup *Setup, faults []Fault) (*canary, error) {
	if setup.DNSImage == "" {
		return nil, errors.New("the drill's pods use the CoreDNS image, and no ready CoreDNS pod was found")
	}
	on, avoid := model.HostID(""), []model.HostID{"no-such-node"}
	for _, f := range faults {
		if on == "" && f.takesNode() && setup.Have.Hosts[f.Host].Roles.Has(model.Worker) {
			on = f.Host
		} else if f.Host != on && setup.nodes(faults) > 0 {
			avoid = append(avoid, f.Host)
		}
	}
	round := host.Sum(fmt.Append(nil, on, avoid))[:8]
	if on != "" { // the last drill may have moved it away
		round = strconv.FormatInt(time.Now().Unix(), 36)
	}
	c := &canary{replicas: min(2, max(1, setup.nodes(faults))), label: "quorate.dev/round=" + round}
	version := setup.Goal.File.Spec.Kubernetes.Version // server-side apply rejects unknown fields
	objects, err := canaryObjects(map[string]any{"Name": canaryName, "Label": traffic.Label, "Round": round, "Replicas": c.replicas,
		"Image": setup.DNSImage, "On": on, "Avoid": avoid, "Toleration": toleration.Seconds(),
		"Seccomp": release.SeccompField.In(version), "EvictUnhealthy": release.UnhealthyPodEviction.In(version)})
	if err == nil {
		err = api.Apply(ctx, objects)
	}
	if err != nil {
		return nil, err
	}
	var service corev1.Service
	if err := api.Read(ctx, "/api/v1"+system+"services/"+canaryName, nil, &service); err != nil {
		return nil, err
	}
	c.clusterIP, c.nodePort = service.Spec.ClusterIP, fmt.Sprint(service.Spec.Ports[0].NodePort)
	for end := time.Now().Add(canaryLimit); time.Now().Before(end) && wait.Sleep(ctx, every); {
		if at := c.readyOn(ctx, api); len(at) == c.replicas && on != "" && !slices.Contains(at, on) {
			return nil, fmt.Errorf("no pod of kube-system/%s was scheduled on %s", canaryName, on)
		} else if len(at) == c.replicas {
			return c, nil
		}
	}
	return nil, fmt.Errorf("the pods of kube-system/%s were not observed ready within %s", canaryName, seconds.Seconds(canaryLimit))
}

func canaryObjects(values map[string]any) (objects []runtime.Object, err error) {
	var b strings.Builder
	if err := template.Must(template.New("").Parse(canaryText)).Execute(&b, values); err != nil {
		return nil, err
	}
	for text := range strings.SplitSeq(b.String(), "\n---\n") {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			return nil, err
		}
		o.SetName(canaryName)
		o.SetNamespace("kube-system")
		o.SetLabels(map[string]string{traffic.Label: canaryName})
		objects = append(objects, o)
	}
	return objects, nil
}

// readyOn returns the nodes with a ready canary pod.
func (c *canary) readyOn(ctx context.Context, api *kubeapi.Client) (nodes []model.HostID) {
	pods, _ := podsOf(ctx, api, c.label)
	for _, p := range pods {
		if kubeapi.PodReady(&p) {
			nodes = append(nodes, model.HostID(p.Spec.NodeName))
		}
	}
	return nodes
}

// Cleanup deletes the canary and the probes' ConfigMaps, and returns how many objects it deleted.
func (r *Runner) Cleanup(ctx context.Context) (n int, err error) {
	const left = "probe objects may be left in kube-system: %w; next: quorate drill undo"
	ob, err := r.Engine.Observe(ctx)
	if err != nil {
		return 0, fmt.Errorf(left, err)
	}
	api := r.Engine.AnyAPI(ctx, ob)
	if api == nil {
		return 0, fmt.Errorf(left, errors.New("no API server could be queried"))
	}
	for _, kind := range []string{"/apis/apps/v1" + system + "deployments", "/apis/policy/v1" + system + "poddisruptionbudgets",
		"/api/v1" + system + "services", "/api/v1" + system + "configmaps"} {
		var gone struct{ Items []struct{} }
		text, err := api.Rest.Delete().AbsPath(kind).Param("labelSelector", traffic.Label).Timeout(hostLimit).Do(ctx).Raw()
		if err = cmp.Or(err, json.Unmarshal(text, &gone)); err != nil {
			return n, fmt.Errorf(left, err)
		}
		n += len(gone.Items)
	}
	return n, nil
}
