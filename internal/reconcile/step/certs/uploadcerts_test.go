package certs

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/testenv"
)

// An adopted cluster's keys are uploaded with its own kubeadm and configuration, in which the keys may be at any path, and etcd may be
// external.
func TestUploadCertsOfOthers(t *testing.T) {
	const own = `apiVersion: kubeadm.k8s.io/v1beta3
kind: ClusterConfiguration
kubernetesVersion: v1.36.3
controlPlaneEndpoint: api.example.com:6443
certificatesDir: /etc/k8s/pki
etcd:
  external: {endpoints: ["https://192.0.2.9:2379"], caFile: /etc/k8s/etcd-ca.crt, certFile: /etc/k8s/etcd.crt, keyFile: /etc/k8s/etcd.key}
apiServer:
  extraVolumes:
    - {name: audit, hostPath: /etc/audit.yaml, mountPath: /etc/audit.yaml, readOnly: true, pathType: File}
`
	api := remotetest.FakeAPI(t, func(*http.Request) (int, any) {
		return http.StatusOK, corev1.ConfigMap{Data: map[string]string{"ClusterConfiguration": own}}
	})

	key := strings.Repeat("0a", 32)
	h := hosttest.New("cp1")
	var args []string
	h.Handle(func(_ context.Context, c host.Cmd, stdin []byte) (host.Result, error) {
		args = c.Args
		return hosttest.Framed(stdin, "output", "[upload-certs] Using certificate key:\n"+key+"\n")
	}, "sh")
	at := layout.Kubeadm()
	file := &spec.Cluster{}
	file.Spec.Adopted = &spec.Adopted{From: spec.FromKubeadm}
	at.Origins = file.Spec.Origins()
	e := remote.Env{Host: h, API: api,
		Goal: &goal.Goal{File: file, Layout: at, Hosts: map[model.HostID]*goal.Host{
			"cp1": {Origin: model.FoundPods, Inputs: component.Inputs{Layout: at}}}}}
	edited := component.ManifestPath(at, model.APIServer)
	h.Put(edited, "kind: Pod\nspec: {containers: [{command: [kube-apiserver, --encryption-provider-config=/enc.yaml]}]}\n")
	h.Put(component.ManifestPath(at, model.Scheduler), "kind: Pod\nspec: {containers: [{command: [kube-scheduler]}]}\n")
	up, err := UploadCerts(t.Context(), e)
	if err != nil || up.Key != key || !slices.Equal(up.Carried, []string{"/etc/audit.yaml"}) || !slices.Equal(up.Edited, []string{edited}) {
		t.Errorf("%+v, %v", up, err)
	}
	config, _ := h.ReadFile(t.Context(), at.Own.Stage+"/kubeadm-upload-certs.yaml")
	testenv.Contains(t, string(config), "certificatesDir: /etc/k8s/pki", "keyFile: /etc/k8s/etcd.key", "kind: InitConfiguration")
	if !slices.Contains(args, "kubeadm") {
		t.Errorf("ran %q, not the kubeadm that others have installed", args)
	}
}
