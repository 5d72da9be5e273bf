package remote

import (
	"context"
	"time"

	clientapi "k8s.io/client-go/tools/clientcmd/api/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// WithoutExpiredCert returns kubelet.conf with the certificate that the kubelet rotates in place of an embedded one that has expired. It
// returns no file if there is no such certificate.
func WithoutExpiredCert(ctx context.Context, e Env, h *goal.Host) ([]host.File, error) {
	if !h.DropsEmbeddedCert(e.KubeletEmbedded, time.Now()) {
		return nil, nil
	}
	at := e.Goal.Layout.Kubelet
	text, err := e.Host.ReadFile(ctx, at.Kubeconfig)
	if err != nil {
		return nil, err
	}
	var conf clientapi.Config
	if yaml.Unmarshal(text, &conf) != nil { // the error could quote the key
		return nil, host.Errorf(e.Host.Name(), "%s is not a valid kubeconfig", at.Kubeconfig)
	}
	for i := range conf.AuthInfos {
		if user := &conf.AuthInfos[i].AuthInfo; h.DropsEmbeddedCert(user.ClientCertificateData, time.Now()) {
			user.ClientCertificateData, user.ClientKeyData, user.ClientCertificate, user.ClientKey = nil, nil, at.ClientPEM, at.ClientPEM
		}
	}
	text, err = yaml.Marshal(conf)
	return []host.File{{Path: at.Kubeconfig, Content: text, Mode: 0o600, Secret: true}}, err
}
