package component

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubelet "k8s.io/kubelet/config/v1beta1"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Kubelet renders the kubelet of every node. Its first client certificate comes from KubeletClientFiles, and it rotates that by itself.
// quorate issues its serving certificate with the cluster CA.
func Kubelet(in Inputs) (service.Service, error) {
	at := in.Layout
	config, err := kubeletDocument(in)
	if err != nil {
		return service.Service{}, err
	}
	conf, err := in.kubeletKubeconfig()
	if err != nil {
		return service.Service{}, err
	}
	files := []service.File{conf, {File: host.File{Path: at.Kubelet.Config, Content: config, Mode: 0o600}}}
	flags := map[string]string{
		"config":               at.Kubelet.Config,
		"bootstrap-kubeconfig": at.Kubelet.Bootstrap,
		"kubeconfig":           at.Kubelet.Kubeconfig,
	}
	after := []string{at.Service(model.Containerd)}
	if in.bridged() {
		after = append(after, at.Service(model.PodNetwork))
	}
	lines := []string{
		// The kubelet reads its own resource usage and containerd's.
		"CPUAccounting=yes", // obsolete in systemd 258, which warns about it; removing it would restart every kubelet
		"MemoryAccounting=yes",
		service.StateDirectory(at.Kubelet.Root),
	}
	bounds, serving, once := confineKubelet(in)
	exec, moreFiles, moreLines, err := kubeletCommand(in, flags, serving)
	if err != nil {
		return service.Service{}, err
	}
	files, lines = append(files, moreFiles...), slices.Concat(lines, bounds, moreLines)
	if in.Pods[model.Etcd] { // it starts etcd
		lines = append(lines, "ExecStartPre=+-/bin/sh -c '"+etcd.RaiseFence(at.Own.Fence)+"'")
	}
	svc := service.UnitService(at.Unit(model.Kubelet), service.Unit{
		Cluster:     in.Cluster,
		Description: "Kubernetes kubelet",
		Docs:        "https://kubernetes.io/docs/reference/command-line-tools-reference/kubelet/",
		After:       after,
		Exec:        exec,
		Service:     slices.Concat(lines, pings, in.environment("kubelet")),
	}, []string{pki.KubeletServer}, files...)
	svc.Once = once
	return svc, nil
}

// confineKubelet returns the lines that limit a kubelet's unit, the flags for its serving certificate, and the files that it reads only
// at startup.
func confineKubelet(in Inputs) (lines, serving, once []string) {
	if in.Layout.Origins.AdoptedKubeadm() { // its kubelets may need more for volumes, and self-sign their certificates
		return nil, nil, nil
	}
	pair := in.Layout.PKI.Leaf(pki.KubeletServer)
	if !KubeletRereads(in.Spec.Kubernetes.Version) {
		once = []string{pair.Cert}
	}
	return kubeletBounds, []string{"--tls-cert-file=" + pair.Cert, "--tls-private-key-file=" + pair.Key}, once
}

// kubeletCommand returns a kubelet's command line, and the additional files and lines of its unit that go with it.
func kubeletCommand(in Inputs, flags map[string]string, serving []string) (string, []service.File, []string, error) {
	if !in.Layout.Origins.Kubeadm() {
		flags["hostname-override"], flags["node-ip"] = in.Self.Name, in.Self.Addresses()
		return service.CommandLine(in.Layout.Binary("kubelet"), flags, in.extra("kubelet")), nil, nil, nil
	}
	files, err := kubeadmKubeletFiles(in, serving)
	exec := service.CommandLine(in.Layout.Binary("kubelet"), flags, nil) + " \\\n  $" + kubeadmFlags
	return exec, files, kubeadmKubeletLines(in.Layout.Kubelet), err
}

// kubeadmKubeletLines returns the unit file lines that let kubeadm configure the kubelet.
func kubeadmKubeletLines(at layout.Kubelet) []string {
	return []string{
		// The stamp is in the flags file. If a manual kubeadm run rewrites that file, the kubelet has other flags and reports an unknown
		// stamp.
		"Environment=" + service.StampEnv + "=unknown", "EnvironmentFile=-" + at.Flags,
		// If the directory is missing, the kubelet polls for it every second, but reads the files already in it only after
		// fileCheckFrequency, 20 s.
		"ExecStartPre=+/bin/mkdir -p -m 0700 " + at.Manifests,
	}
}

// KubeletRereads reports whether a kubelet of this version presents a renewed serving certificate to clients that connect by IP address,
// as API servers do. Older versions keep presenting the one that they read at startup (pkg/kubelet/server: ListenAndServeKubeletServer).
func KubeletRereads(version string) bool { return semver.Compare(version, "v1.36.0") >= 0 }

// kubeletDocument returns a kubelet's configuration. In the kubeadm flavour, host-specific settings go into flags wherever possible, so
// that kubeadm can give all nodes the same document.
func kubeletDocument(in Inputs) ([]byte, error) {
	base, err := kubeletConfiguration(in)
	if err != nil {
		return nil, err
	}
	user := in.Spec.KubeletConfiguration
	if own := in.hostKubelet().ResolvConf; own != "" {
		user = map[string]any{}
		maps.Copy(user, in.Spec.KubeletConfiguration)
		user["resolvConf"] = own
	}
	text, err := renderWith(base, "spec.kubeletConfiguration", user)
	if err != nil {
		return nil, err
	}
	return in.patchKubelet(text)
}

// kubeadmFlags is the environment variable in which kubeadm passes flags to the kubelet.
const kubeadmFlags = "KUBELET_KUBEADM_ARGS"

// kubeadmKubeletFiles returns the two files that kubeadm writes next to a kubelet's configuration: the host's flags, and the instance
// configuration.
func kubeadmKubeletFiles(in Inputs, serving []string) ([]service.File, error) {
	at := in.Layout.Kubelet
	flags := []string{"--hostname-override=" + in.Self.Name, "--node-ip=" + in.Self.Addresses()}
	if taints := lists.Map(in.taints(), func(t corev1.Taint) string { return t.ToString() }); len(taints) > 0 {
		flags = append(flags, "--register-with-taints="+strings.Join(taints, ","))
	}
	if at.Data != "" {
		flags = append(flags, "--root-dir="+at.Data)
	}
	flags = slices.Concat(flags, runtimeFlags(in), serving)
	extra := in.extra("kubelet")
	for _, name := range slices.Sorted(maps.Keys(extra)) {
		for _, value := range service.Each(extra[name]) {
			if strings.ContainsAny(value, " \t\"'\\$") {
				return nil, fmt.Errorf("spec.components.kubelet.extraArgs.%s: %q contains a space, quote, backslash or dollar sign, which kubeadm's "+
					"flags file cannot represent; set it in spec.kubeletConfiguration instead", name, value)
			}
			flags = append(flags, "--"+name+"="+value)
		}
	}
	instance, err := Render(kubelet.KubeletConfiguration{
		TypeMeta:                 metav1.TypeMeta{APIVersion: kubelet.SchemeGroupVersion.String(), Kind: "KubeletConfiguration"},
		ContainerRuntimeEndpoint: "unix://" + in.Layout.Containerd.Socket,
	})
	if err != nil {
		return nil, err
	}
	return []service.File{
		{File: host.File{Path: at.Flags, Content: []byte(kubeadmFlags + "=\"" + strings.Join(flags, " ") + "\"\n" +
			service.StampEnv + "=" + service.StampMark + "\n")}},
		{File: host.File{Path: at.Instance, Content: instance}},
	}, nil
}

// runtimeFlags returns the flags that describe the container runtime to an older kubelet. The sandbox image is named so that it is not
// garbage collected, because older runtimes do not pin it.
func runtimeFlags(in Inputs) (flags []string) {
	version := in.Spec.Kubernetes.Version
	if !release.NoDockershim.In(version) {
		flags = append(flags, "--container-runtime=remote")
	}
	if !release.RuntimeEndpointField.In(version) {
		flags = append(flags, "--container-runtime-endpoint="+in.Layout.Containerd.Endpoint(), "--pod-infra-container-image="+in.ImagePause)
	}
	return flags
}

func kubeletConfiguration(in Inputs) (kubelet.KubeletConfiguration, error) {
	dns, err := in.Spec.Network.DNSIP()
	if err != nil {
		return kubelet.KubeletConfiguration{}, err
	}
	c := kubelet.KubeletConfiguration{
		TypeMeta: metav1.TypeMeta{APIVersion: kubelet.SchemeGroupVersion.String(), Kind: "KubeletConfiguration"},
		Authentication: kubelet.KubeletAuthentication{
			Anonymous: kubelet.KubeletAnonymousAuthentication{Enabled: new(false)},
			Webhook:   kubelet.KubeletWebhookAuthentication{Enabled: new(true)},
			X509:      kubelet.KubeletX509Authentication{ClientCAFile: in.Layout.PKI.CA.Cert},
		},
		Authorization:            kubelet.KubeletAuthorization{Mode: kubelet.KubeletAuthorizationModeWebhook},
		RotateCertificates:       true,
		TLSMinVersion:            "VersionTLS12",
		ClusterDNS:               []string{dns},
		ClusterDomain:            in.Spec.Network.DNSDomain,
		ContainerRuntimeEndpoint: "unix://" + in.Layout.Containerd.Socket,
		CgroupDriver:             "systemd",
		// This is the default. It is explicit because failure detection depends on it: kube-controller-manager waits 50 s
		// (node-monitor-grace-period).
		NodeLeaseDurationSeconds: 40,
		SerializeImagePulls:      new(false),
		MaxParallelImagePulls:    new(int32(3)),
	}
	if in.Layout.Origins.Kubeadm() {
		c.StaticPodPath = in.Layout.Kubelet.Manifests
	} else {
		configureWithoutKubeadm(in, &c)
	}
	if in.Spec.KubeletConfiguration["serializeImagePulls"] == true { // the kubelet rejects that with a limit above 1
		c.MaxParallelImagePulls = nil
	}
	if in.Spec.Hardened() {
		c.TLSCipherSuites = strongCiphers
	}
	if !release.RuntimeEndpointField.In(in.Spec.Kubernetes.Version) { // nor can parallel pulls be limited
		c.ContainerRuntimeEndpoint, c.SerializeImagePulls, c.MaxParallelImagePulls = "", nil, nil
	}
	if in.CgroupV1 && release.Recent.In(in.Spec.Kubernetes.Version) {
		c.FailCgroupV1 = new(false)
	}
	if in.ResolvConf != "" {
		c.ResolverConfig = new(in.ResolvConf)
	}
	return c, nil
}

// configureWithoutKubeadm adds the settings that a kubeadm cluster leaves to flags, or at their defaults.
func configureWithoutKubeadm(in Inputs, c *kubelet.KubeletConfiguration) {
	c.PodPidsLimit = new(int64(4096)) // confines a fork bomb to its pod
	c.SeccompDefault = new(true)      // the runtime's profile, unless a pod specifies one
	serving := in.Layout.PKI.Leaf(pki.KubeletServer)
	c.TLSCertFile, c.TLSPrivateKeyFile = serving.Cert, serving.Key
	c.RegisterWithTaints = in.taints()
}
