package addon

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	api "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

// kubeadm runs the real kubeadm against the test's API server, with a CoreDNS tag and a patch.
func (l *live) kubeadm(t *testing.T, tag, patch string) Kubeadm {
	cert, key, err := pki.AdminClient(l.shared, "test", time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	admin, err := clientcmd.Write(api.Config{CurrentContext: "c", Contexts: map[string]*api.Context{"c": {Cluster: "c", AuthInfo: "c"}},
		Clusters:  map[string]*api.Cluster{"c": {Server: "https://" + liveAddress + ":6443", CertificateAuthorityData: l.shared.CA.Cert}},
		AuthInfos: map[string]*api.AuthInfo{"c": {ClientCertificateData: cert, ClientKeyData: key}}})
	if err != nil {
		t.Fatal(err)
	}
	l.put(t, "/patches/corednsdeployment.yaml", patch)
	config := l.put(t, "/kubeadm.yaml", fmt.Sprintf(`apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.1}
nodeRegistration: {name: cp1, criSocket: "unix://%[1]s/none"}
patches: {directory: "%[1]s/patches"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: %s
dns: {imageTag: %s}
networking: {serviceSubnet: "%s"}`, l.dir, l.versions.Kubernetes, tag, l.in.Spec.Network.ServiceCIDR))
	flags := []string{"--config", config, "--kubeconfig", l.put(t, "/kubeadm.conf", string(admin))}
	return func(phases ...[]string) ([]byte, error) {
		cmd := exec.Command(artifacttest.Binary(t, l.versions, "kubeadm"), append(append([]string{"init", "phase"}, phases[0]...), flags...)...)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Log(stderr.String())
			return nil, &host.ExitError{Stderr: stderr.String()}
		}
		return out, nil
	}
}

func (l *live) kubeadmCoreDNS(ctx context.Context, t *testing.T, c *kubeapi.Client) {
	const (
		deployment = "/apis/apps/v1/namespaces/kube-system/deployments/coredns"
		corefile   = ".:53 {\n    forward . 192.0.2.53\n}\n"
		dedicated  = "spec: {template: {spec: {nodeSelector: {pool: dedicated}}}}"
	)
	phases := [][]string{{"addon", "coredns"}}
	testenv.Check(t, RunPhases(ctx, c, l.in, l.kubeadm(t, "v1.12.1-vendor.3", dedicated), phases))
	testenv.Check(t, c.MergePatch(ctx, deployment, map[string]any{"spec": map[string]any{"replicas": 5}}))
	testenv.Check(t, c.MergePatch(ctx, "/api/v1/namespaces/kube-system/configmaps/coredns",
		map[string]any{"data": map[string]any{"Corefile": corefile}}))
	for _, next := range []struct {
		tag, patch string
		replicas   int
	}{{"v1.12.1-vendor.4", dedicated, 5}, {"v1.99.0", "spec: {minReadySeconds: 1}", 5}, {"v1.12.1", "spec: {replicas: 2}", 2}} {
		run, of := l.kubeadm(t, next.tag, next.patch), l.in
		of.Patches = []spec.Patch{{Target: spec.PatchCoreDNS, Content: []byte(next.patch)}}
		if _, err := run(phases...); err == nil {
			t.Fatalf("kubeadm itself now updates CoreDNS to %s", next.tag)
		}
		testenv.Check(t, RunPhases(ctx, c, of, run, phases))
		dns, err := c.FoundDNS(ctx)
		testenv.Check(t, err)
		body, err := c.Raw(ctx, deployment, nil)
		testenv.Check(t, err)
		_, replicas, err := c.Deployment(ctx, "kube-system", "coredns")
		testenv.Check(t, err)
		if !strings.HasSuffix(dns.Image, ":"+next.tag) || dns.Corefile != corefile || replicas != next.replicas ||
			strings.Contains(string(body), "dedicated") != (next.patch == dedicated) {
			t.Errorf("%+v: got %s", next, body)
		}
	}
}
