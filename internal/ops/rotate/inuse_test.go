package rotate

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
)

const mounts = `spec:
  containers:
  - volumeMounts: [{name: pki, mountPath: /etc/kubernetes/pki}, {name: enc, mountPath: /enc}]
  volumes: [{name: pki, hostPath: {path: /etc/kubernetes/pki}}, {name: enc, hostPath: {path: /srv/enc}}]
`

func server(flags string) process {
	flags = strings.ReplaceAll(flags, "PKI", "/etc/kubernetes/pki")
	return process{Component: model.APIServer, host: "cp1", flags: edit.ReadArguments(strings.Fields(flags)), manifest: []byte(mounts)}
}

func says(t *testing.T, name, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestTokenKeyMustHaveNoOtherPurpose(t *testing.T) {
	const usual = "--service-account-signing-key-file=PKI/sa.key --service-account-key-file PKI/sa.pub "
	for flags, want := range map[string]string{
		usual + "--tls-private-key-file=PKI/apiserver.key": "",
		usual + "--tls-private-key-file=PKI/sa.key":        "more than one purpose",
		usual + "--service-account-key-file=PKI/old.pub":   "--service-account-key-file of kube-apiserver on cp1",
		"--service-account-signing-endpoint=@signer":       "--service-account-signing-key-file",
	} {
		says(t, flags, server(flags).tokenKeyObstacle(layout.Kubeadm().PKI, nil), want)
	}
	at := layout.Kubeadm().PKI
	at.SAKey = at.CA.Key
	says(t, "the CA's key", server(strings.Replace(usual, "sa.key", "ca.key", 1)).tokenKeyObstacle(at, nil), "more than one purpose")
}

func TestEncryptionConfigurationMustBeTheOneInUse(t *testing.T) {
	keys, err := pki.NewShared(pki.Options{EncryptionProvider: "aescbc"})
	if err != nil {
		t.Fatal(err)
	}
	const flag = "--encryption-provider-config="
	kms := []byte("kind: EncryptionConfiguration\nresources: [{resources: [secrets], providers: [kms: {name: vault}]}]")
	for name, c := range map[string]struct {
		flags, path, want string
		none              bool
		managed, own      []byte
	}{
		"not asked for":   {none: true, want: "set spec.encryption.provider to secretbox"},
		"switched on":     {flags: "--etcd-prefix=/registry --etcd-servers-overrides=/events#https://a"},
		"not mounted":     {path: "/etc/enc.yaml", want: "must be in /etc/kubernetes/pki"},
		"an unused file":  {managed: keys.Encryption, want: "does not use it"},
		"managed":         {flags: flag + "/enc/a.yaml", path: "/srv/enc/a.yaml", managed: keys.Encryption},
		"the user's own":  {flags: flag + "/enc/a.yaml", own: keys.Encryption, want: "paths.encryption to /srv/enc/a.yaml"},
		"KMS":             {flags: flag + "/enc/a.yaml", none: true, own: kms, want: "in the KMS"},
		"in the image":    {flags: flag + "/a.yaml", want: "not a file on the host"},
		"another prefix":  {flags: "--etcd-prefix=/k8s", want: "--etcd-prefix"},
		"in another etcd": {flags: "--etcd-servers-overrides=/secrets#https://a", want: "--etcd-servers-overrides"},
	} {
		at := layout.Kubeadm().With(map[string]string{"encryption": c.path}, nil, nil).PKI
		at.Unencrypted = c.none
		says(t, name, server(c.flags).encryptionObstacle(at, pki.Shared{Encryption: c.managed}, c.own), c.want)
	}
}

func TestOnlyOlderPodsMayHoldStaleTokens(t *testing.T) {
	now := time.Now()
	pod := func(name string, age time.Duration, token bool) (p corev1.Pod) {
		p.Namespace, p.Name = "shop", name
		running := &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(now.Add(-age))}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: running}}}
		if token {
			p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{
				Sources: []corev1.VolumeProjection{{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{}}}}}}}
		}
		return p
	}
	pods := []corev1.Pod{pod("restarted", time.Minute, true), pod("tokenless", 2*time.Hour, false), pod("old", 2*time.Hour, true)}
	says(t, "three pods", olderPods("cp1", pods, now.Add(-time.Hour)), "key: shop/old")
	says(t, "two pods", olderPods("cp1", pods[:2], now.Add(-time.Hour)), "")
	const metric = "#\nserviceaccount_stale_tokens_total "
	if staleTokens.MatchString(metric+"0\n") || !staleTokens.MatchString(metric+"12\n") {
		t.Error("the metric is misread")
	}
}
