package main

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/test/benchlab"
)

// script runs shell text on lab hosts.
type script struct {
	lab   *benchlab.Lab
	names []string
	// The Kubernetes version, and the path of its images on the hosts.
	version, images string
	files, refs     map[string]string // binaries and images, by name
}

// newScript prepares the lab's hosts for a manual installation.
func newScript(ctx context.Context, l *benchlab.Lab, version string) (*script, error) {
	s := &script{lab: l, names: lists.Map(l.Hosts, func(h lab.Host) string { return h.Name })}
	prepare, err := s.programs(ctx, version)
	if err != nil {
		return nil, err
	}
	return s, s.everywhere(ctx, func(string) string { return prepare })
}

// importImages imports the images on all hosts, and tags pause with the name that this kubeadm expects.
func (s *script) importImages(ctx context.Context) error {
	return s.everywhere(ctx, func(string) string {
		return fmt.Sprintf(`ctr -n k8s.io images import --local %s >/dev/null
ctr -n k8s.io images tag %s "$(%s config images list --kubernetes-version %s | grep /pause:)" 2>&1 || true`,
			s.images, s.refs["pause"], s.files["kubeadm"], s.version)
	})
}

func (s *script) on(ctx context.Context, name, text string) (string, error) {
	r, err := benchlab.Run(ctx, nil, "ssh", "-q", "-i", s.lab.KeyFile, "-o", "UserKnownHostsFile="+s.lab.Known, "-o", "BatchMode=yes",
		"root@"+s.lab.Address(name), "set -eu\n"+text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return strings.TrimSpace(r.Out), nil
}

func (s *script) everywhere(ctx context.Context, text func(name string) string) error {
	g, gctx := errgroup.WithContext(ctx)
	for _, name := range s.names {
		g.Go(func() error { _, err := s.on(gctx, name, text(name)); return err })
	}
	return g.Wait()
}

// programs returns a script that prepares a host as distribution packages would, from the store that the lab mounts on it.
func (s *script) programs(ctx context.Context, version string) (prepare string, err error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return "", err
	}
	v, err := artifact.Resolve(version, nil)
	if err != nil {
		return "", err
	}
	src, err := artifact.NewSource("auto", store, artifact.Trust{}, "")
	if err != nil {
		return "", err
	}
	quiet := func(artifact.Event) {}
	needed := artifact.Flavour(spec.FlavourKubeadm, false)
	files, err := src.Fetch(ctx, v, "amd64", needed.Binaries, quiet)
	if err != nil {
		return "", err
	}
	set, err := src.Images(ctx, v, "amd64", needed.Set, needed.Images, quiet)
	if err != nil {
		return "", err
	}
	s.version, s.refs, s.files = version, map[string]string{}, map[string]string{}
	for _, name := range []string{"etcd", "coredns", "pause"} {
		if s.refs[name], err = artifact.ImageRef(v, name); err != nil {
			return "", err
		}
	}
	shown := func(p string) string { return path.Join(lab.SeedPath, strings.TrimPrefix(p, store.Dir())) }
	var b strings.Builder
	b.WriteString("mkdir -p /opt/cni/bin /etc/cni/net.d /etc/containerd /etc/systemd/system/kubelet.service.d /etc/kubernetes/manifests\n")
	for _, f := range files {
		s.files[f.Name] = shown(f.Path)
		dir := "/usr/bin/"
		if plugin(f.Name) {
			dir = "/opt/cni/bin/"
		}
		fmt.Fprintf(&b, "ln -sf %s %s%s\n", shown(f.Path), dir, f.Name)
	}
	fmt.Fprintf(&b, hostFiles, s.refs["pause"], s.lab.Address("cp1"))
	s.images = shown(set.Path)
	return b.String(), nil
}

func plugin(name string) bool {
	return strings.Contains(" bridge loopback host-local portmap firewall ptp ", " "+name+" ")
}

// steps creates the cluster with the steps in kubeadm's documentation.
func (s *script) steps(ctx context.Context) error {
	const ignored = " --ignore-preflight-errors=SystemVerification"
	_, etcd, _ := strings.Cut(path.Base(s.refs["etcd"]), ":")
	_, dns, _ := strings.Cut(path.Base(s.refs["coredns"]), ":")
	config := fmt.Sprintf(initFile, s.lab.Address("cp1"), s.version, etcd, dns)
	if _, err := s.on(ctx, "cp1", "cat >/root/init.yaml <<'E'\n"+config+"E\n"+
		"kubeadm init --upload-certs --config /root/init.yaml 2>&1"); err != nil {
		return err
	}
	hash, err := s.on(ctx, "cp1", "openssl x509 -pubkey -in /etc/kubernetes/pki/ca.crt | "+
		"openssl pkey -pubin -outform der | sha256sum | cut -d' ' -f1")
	if err != nil {
		return err
	}
	join := "kubeadm join api.bench.lab:6443 --token bench0.0123456789abcdef --discovery-token-ca-cert-hash sha256:" + hash + ignored
	for _, name := range s.names[1:] {
		line := join
		if strings.HasPrefix(name, "cp") {
			line += " --control-plane --certificate-key " + strings.Repeat("ab", 32)
		}
		if _, err := s.on(ctx, name, line+" 2>&1"); err != nil {
			return err
		}
	}
	const kubectl = "kubectl --kubeconfig /etc/kubernetes/admin.conf "
	nets := map[string]string{}
	for _, name := range s.names {
		for range 120 {
			if nets[name], err = s.on(ctx, "cp1", kubectl+"get node "+name+" -o 'jsonpath={.spec.podCIDR}'"); err != nil || nets[name] != "" {
				break
			}
			time.Sleep(time.Second / 2)
		}
		if nets[name] == "" {
			return errors.Join(err, fmt.Errorf("%s has no pod network", name))
		}
	}
	if err := s.everywhere(ctx, func(name string) string {
		text := fmt.Sprintf("cat >/etc/cni/net.d/10-bench.conflist <<'E'\n"+conflist+"E\n", nets[name])
		for _, other := range s.names {
			if other != name {
				text += "ip route replace " + nets[other] + " via " + s.lab.Address(other) + "\n"
			}
		}
		return text
	}); err != nil {
		return err
	}
	_, err = s.on(ctx, "cp1", kubectl+"wait --for=condition=Ready node --all --timeout=180s >/dev/null\n"+
		kubectl+"-n kube-system rollout status deployment/coredns --timeout=180s >/dev/null")
	return err
}

// hostFiles configures a host as the kubeadm and containerd packages do.
const hostFiles = `cat >/etc/containerd/config.toml <<'E'
version = 3
disabled_plugins = ['io.containerd.snapshotter.v1.blockfile', 'io.containerd.snapshotter.v1.devmapper', 'io.containerd.snapshotter.v1.erofs',
  'io.containerd.tracing.processor.v1.otlp', 'io.containerd.internal.v1.tracing']
[plugins.'io.containerd.cri.v1.images']
  snapshotter = 'overlayfs'
  [plugins.'io.containerd.cri.v1.images'.pinned_images]
    sandbox = '%s'
[plugins.'io.containerd.cri.v1.runtime']
  restrict_oom_score_adj = true
  [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc]
    runtime_type = 'io.containerd.runc.v2'
    [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]
      SystemdCgroup = true
E
cat >/etc/systemd/system/containerd.service <<'E'
[Service]
ExecStart=/usr/bin/containerd
Type=notify
Delegate=yes
KillMode=process
Restart=always
LimitNOFILE=1048576
TasksMax=infinity
[Install]
WantedBy=multi-user.target
E
cat >/etc/systemd/system/kubelet.service <<'E'
[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=/usr/bin/kubelet
CPUAccounting=yes
MemoryAccounting=yes
Restart=always
RestartSec=10
[Install]
WantedBy=multi-user.target
E
cat >/etc/systemd/system/kubelet.service.d/10-kubeadm.conf <<'E'
[Service]
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStart=
ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS
E
printf 'runtime-endpoint: unix:///run/containerd/containerd.sock\nimage-endpoint: unix:///run/containerd/containerd.sock\n' >/etc/crictl.yaml
echo '%s api.bench.lab' >>/etc/hosts
sysctl -qw net.ipv4.ip_forward=1 || true
systemctl daemon-reload
systemctl enable -q kubelet containerd
systemctl start containerd
`

const initFile = `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
certificateKey: abababababababababababababababababababababababababababababababab
bootstrapTokens: [{token: bench0.0123456789abcdef, usages: [signing, authentication], groups: ['system:bootstrappers:kubeadm:default-node-token']}]
localAPIEndpoint: {advertiseAddress: %s, bindPort: 6443}
nodeRegistration: {criSocket: 'unix:///run/containerd/containerd.sock', ignorePreflightErrors: [SystemVerification, HTTPProxyCIDR]}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: %s
controlPlaneEndpoint: api.bench.lab:6443
encryptionAlgorithm: ECDSA-P256
networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
etcd: {local: {imageTag: %s}}
dns: {imageTag: %s}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
failCgroupV1: false
oomScoreAdj: 0
evictionHard: {memory.available: 100Mi, nodefs.available: 1%%, imagefs.available: 1%%}
imageGCHighThresholdPercent: 100
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
conntrack: {maxPerCore: 0}
oomScoreAdj: 0
`

const conflist = `{"cniVersion":"1.0.0","name":"bench","plugins":[
 {"type":"bridge","bridge":"cni0","isGateway":true,"hairpinMode":true,"ipMasq":false,
  "ipam":{"type":"host-local","ranges":[[{"subnet":"%s"}]],"routes":[{"dst":"0.0.0.0/0"}]}},
 {"type":"portmap","capabilities":{"portMappings":true}}]}
`
