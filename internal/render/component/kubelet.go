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
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
)

// Kubelet renders the kubelet of every node. Its first client certificate comes from KubeletClientFiles, and it rotates that by itself.
// quorate issues its serving certificate with the cluster CA.
func Kubelet(sc Inputs) (service.Service, error) {
	at := sc.Layout
	config, err := kubeletDocument(sc)
	if err != nil {
		return service.Service{}, err
	}
	conf, err := sc.kubeletKubeconfig()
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
	if sc.bridged() {
		after = append(after, at.Service(model.PodNetwork))
	}
	lines := []string{
		// The kubelet reads its own resource usage and containerd's.
		"CPUAccounting=yes", // obsolete in systemd 258, which warns about it; removing it would restart every kubelet
		"MemoryAccounting=yes",
		service.StateDirectory(at.Kubelet.Root),
	}
	bounds, serving, once := confineKubelet(sc)
	exec, moreFiles, moreLines, err := kubeletCommand(sc, flags, serving)
	if err != nil {
		return service.Service{}, err
	}
	files, lines = append(files, moreFiles...), slices.Concat(lines, bounds, moreLines)
	if sc.Pods[model.Etcd] { // it starts etcd
		lines = append(lines, "ExecStartPre=+-/bin/sh -c '"+etcd.RaiseFence(at.Own.Fence)+"'")
	}
	svc := service.UnitService(at.Unit(model.Kubelet), service.Unit{
		Cluster:     sc.Cluster,
		Description: "Kubernetes kubelet",
		Docs:        "https://kubernetes.io/docs/reference/command-line-tools-reference/kubelet/",
		After:       after,
		Exec:        exec,
		Service:     slices.Concat(lines, pings, sc.environment("kubelet")),
	}, []string{pki.KubeletServer}, files...)
	svc.Once = once
	return svc, nil
}

// confineKubelet returns the lines that limit a kubelet's unit, the flags for its serving certificate, and the files that it reads only
// at startup.
func confineKubelet(sc Inputs) (lines, serving, once []string) {
	if sc.Layout.Origins.AdoptedKubeadm() { // its kubelets may need more for volumes, and self-sign their certificates
		return nil, nil, nil
	}
	pair := sc.Layout.PKI.Leaf(pki.KubeletServer)
	if !KubeletRereads(sc.Spec.Kubernetes.Version) {
		once = []string{pair.Cert}
	}
	return kubeletBounds, []string{"--tls-cert-file=" + pair.Cert, "--tls-private-key-file=" + pair.Key}, once
}

// kubeletCommand returns a kubelet's command line, and the additional files and lines of its unit that go with it.
func kubeletCommand(sc Inputs, flags map[string]string, serving []string) (string, []service.File, []string, error) {
	if !sc.Layout.Origins.Kubeadm() {
		flags["hostname-override"], flags["node-ip"] = sc.Self.Name, sc.Self.Addresses()
		return service.CommandLine(sc.Layout.Binary("kubelet"), flags, sc.extra("kubelet")), nil, nil, nil
	}
	files, err := kubeadmKubeletFiles(sc, serving)
	exec := service.CommandLine(sc.Layout.Binary("kubelet"), flags, nil) + " \\\n  $" + kubeadmFlags
	return exec, files, kubeadmKubeletLines(sc.Layout.Kubelet), err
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
func kubeletDocument(sc Inputs) ([]byte, error) {
	base, err := kubeletConfiguration(sc)
	if err != nil {
		return nil, err
	}
	user := sc.Spec.KubeletConfiguration
	if own := sc.hostKubelet().ResolvConf; own != "" {
		user = map[string]any{}
		maps.Copy(user, sc.Spec.KubeletConfiguration)
		user["resolvConf"] = own
	}
	text, err := renderWith(base, "spec.kubeletConfiguration", user)
	if err != nil {
		return nil, err
	}
	return sc.patchKubelet(text)
}

// kubeadmFlags is the environment variable in which kubeadm passes flags to the kubelet.
const kubeadmFlags = "KUBELET_KUBEADM_ARGS"

// kubeadmKubeletFiles returns the two files that kubeadm writes next to a kubelet's configuration: the host's flags, and the instance
// configuration.
func kubeadmKubeletFiles(sc Inputs, serving []string) ([]service.File, error) {
	at := sc.Layout.Kubelet
	flags := []string{"--hostname-override=" + sc.Self.Name, "--node-ip=" + sc.Self.Addresses()}
	if sc.tainted() {
		flags = append(flags, "--register-with-taints="+controlPlaneTaint.ToString())
	}
	if at.Data != "" {
		flags = append(flags, "--root-dir="+at.Data)
	}
	flags = append(flags, serving...)
	extra := sc.extra("kubelet")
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
		ContainerRuntimeEndpoint: "unix://" + sc.Layout.Containerd.Socket,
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

func kubeletConfiguration(sc Inputs) (kubelet.KubeletConfiguration, error) {
	dns, err := sc.Spec.Network.DNSIP()
	if err != nil {
		return kubelet.KubeletConfiguration{}, err
	}
	c := kubelet.KubeletConfiguration{
		TypeMeta: metav1.TypeMeta{APIVersion: kubelet.SchemeGroupVersion.String(), Kind: "KubeletConfiguration"},
		Authentication: kubelet.KubeletAuthentication{
			Anonymous: kubelet.KubeletAnonymousAuthentication{Enabled: new(false)},
			Webhook:   kubelet.KubeletWebhookAuthentication{Enabled: new(true)},
			X509:      kubelet.KubeletX509Authentication{ClientCAFile: sc.Layout.PKI.CA.Cert},
		},
		Authorization:            kubelet.KubeletAuthorization{Mode: kubelet.KubeletAuthorizationModeWebhook},
		RotateCertificates:       true,
		TLSMinVersion:            "VersionTLS12",
		ClusterDNS:               []string{dns},
		ClusterDomain:            sc.Spec.Network.DNSDomain,
		ContainerRuntimeEndpoint: "unix://" + sc.Layout.Containerd.Socket,
		CgroupDriver:             "systemd",
		// This is the default. It is explicit because failure detection depends on it: kube-controller-manager waits 50 s
		// (node-monitor-grace-period).
		NodeLeaseDurationSeconds: 40,
		SerializeImagePulls:      new(false),
		MaxParallelImagePulls:    new(int32(3)),
	}
	if sc.Layout.Origins.Kubeadm() {
		c.StaticPodPath = sc.Layout.Kubelet.Manifests
	} else {
		configureWithoutKubeadm(sc, &c)
	}
	if sc.Spec.KubeletConfiguration["serializeImagePulls"] == true { // the kubelet rejects that with a limit above 1
		c.MaxParallelImagePulls = nil
	}
	if sc.Spec.Hardened() {
		c.TLSCipherSuites = strongCiphers
	}
	if sc.CgroupV1 {
		c.FailCgroupV1 = new(false)
	}
	if sc.ResolvConf != "" {
		c.ResolverConfig = new(sc.ResolvConf)
	}
	return c, nil
}

// configureWithoutKubeadm adds the settings that a kubeadm cluster leaves to flags, or at their defaults.
func configureWithoutKubeadm(sc Inputs, c *kubelet.KubeletConfiguration) {
	c.PodPidsLimit = new(int64(4096)) // confines a fork bomb to its pod
	c.SeccompDefault = new(true)      // the runtime's profile, unless a pod specifies one
	serving := sc.Layout.PKI.Leaf(pki.KubeletServer)
	c.TLSCertFile, c.TLSPrivateKeyFile = serving.Cert, serving.Key
	if sc.tainted() {
		c.RegisterWithTaints = []corev1.Taint{controlPlaneTaint}
	}
}
