package drill

import (
	"context"
	"crypto/tls"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/util/wait"
)

// watchedName is the ConfigMap that podWatches changes and watches.
const watchedName = "quorate-drill-watched"

// podWatches probes open connections through the kubernetes Service, one to each API server. Each carries only a watch, which is the
// worst case: a client that sends nothing learns of a failure only from a reset or its own HTTP/2 ping. The watched object is changed
// through api, so that the events do not depend on the Service or the endpoint.
func (p *probes) podWatches(api *kubeapi.Client, service traffic.Config, servers int) error {
	if err := api.Apply(p.ctx, []runtime.Object{&corev1.ConfigMap{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: watchedName, Labels: map[string]string{traffic.Label: canaryName}},
	}}); err != nil {
		return err
	}
	p.group.Go(func() {
		(&traffic.Series{Every: every * 2}).Send(p.ctx, serviceTimeout, func(ctx context.Context) error {
			return api.MergePatch(ctx, "/api/v1"+system+"configmaps/"+watchedName,
				map[string]any{"data": map[string]string{"at": time.Now().Format(time.RFC3339Nano)}})
		})
	})
	conns, err := spread(p.ctx, service, servers)
	if err != nil { // the watch keeps trying, and is dropped with a note if the host has no access to the Service
		conns = []*tls.Conn{nil}
	}
	for _, conn := range conns {
		service.Standing = conn
		events, client := p.lane(PodWatch, "kubernetes Service, open connections: watch"), service.Open()
		p.group.Go(func() {
			defer client.Close()
			for again := true; again; again = wait.Sleep(p.ctx, every) {
				_, _ = client.Watch(p.ctx, "/api/v1"+system+"configmaps?watch=true&fieldSelector=metadata.name%3D"+watchedName,
					func() { events.Add(p.now(), p.now(), nil) })
			}
		})
	}
	return nil
}
