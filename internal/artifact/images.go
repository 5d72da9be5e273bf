package artifact

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// TestImage is the image that tests run; ask for it by the name "quorate-test".
const TestImage = "localhost/quorate-test:1"

// image is how one image is named and, when built here, what is in it.
type image struct {
	name     string
	ref      func(Versions) string
	programs []string // copied to dir
	dir      string
	user     string
	bare     bool // without the base layer (passwd, /tmp)
	// tools are programs of this machine that are copied with the libraries they
	// are linked against, when the image is built here.
	tools []tool
}

// OfficialRegistry is where the Kubernetes project publishes its images.
const OfficialRegistry = "registry.k8s.io"

// images are those quorate knows, by the names kubeadm uses for them.
var images = []image{
	{name: "pause", ref: func(v Versions) string { return OfficialRegistry + "/pause:" + v.Pause },
		programs: []string{"pause"}, dir: "/", user: "65535:65535", bare: true},
	{name: "coredns", ref: func(v Versions) string { return OfficialRegistry + "/coredns/coredns:v" + v.CoreDNS },
		programs: []string{"coredns"}, dir: "/"},
	{name: "metrics-server", ref: func(v Versions) string {
		return OfficialRegistry + "/metrics-server/metrics-server:v" + v.MetricsServer
	},
		programs: []string{"metrics-server"}, dir: "/", user: "65534"},
	{name: "quorate-test", ref: func(Versions) string { return TestImage },
		programs: []string{"quorate-test"}, dir: "/"},
	{name: "etcd", ref: func(v Versions) string { return OfficialRegistry + "/etcd:" + v.Etcd + "-0" },
		programs: []string{"etcd", "etcdctl", "etcdutl"}, dir: "/usr/local/bin/"},
	kubeImage("kube-apiserver"), kubeImage("kube-controller-manager"), kubeImage("kube-scheduler"),
	// Built here it has no iptables and no ipset: with it kube-proxy runs in its mode nftables only.
	{name: "kube-proxy", ref: func(v Versions) string { return OfficialRegistry + "/kube-proxy:" + v.Kubernetes },
		programs: []string{"kube-proxy"}, dir: "/usr/local/bin/", tools: []tool{{"nft", "nftables"}}},
}

// kubeImage is an image of one of Kubernetes' own programs.
func kubeImage(name string) image {
	return image{name: name, ref: func(v Versions) string { return OfficialRegistry + "/" + name + ":" + v.Kubernetes },
		programs: []string{name}, dir: "/usr/local/bin/"}
}

// SystemdImages lists the images that clusters of the systemd flavour need.
// What a cluster does not run is not brought to its hosts: unpacking it there
// is a good part of the time that a node takes.
func SystemdImages(metricsServer bool) []string {
	if metricsServer {
		return []string{"pause", "coredns", "metrics-server"}
	}
	return []string{"pause", "coredns"}
}

// KubeadmImages lists what clusters of the kubeadm flavour need.
func KubeadmImages(metricsServer bool) []string {
	return append(SystemdImages(metricsServer), "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")
}

// Needed is what the clusters of a flavour need.
type Needed struct {
	Binaries []string
	Set      string // the name of their set of images; "": none
	Images   []string
}

// WorkerImages are those of a set that hosts without a control plane run.
func (n Needed) WorkerImages() []string {
	return slices.DeleteFunc(slices.Clone(n.Images), func(name string) bool {
		return name == "etcd" ||
			slices.Contains(release.Emulators, name)
	})
}

// WithoutImages is the same for hosts that pull them.
func (n Needed) WithoutImages() Needed { return Needed{Binaries: n.Binaries} }

// Flavour is what clusters of spec.kubernetes.flavour need.
func Flavour(name string, metricsServer bool) Needed {
	if name == "kubeadm" {
		return Needed{KubeadmNames(), name, KubeadmImages(metricsServer)}
	}
	return Needed{SystemdNames(), "systemd", SystemdImages(metricsServer)}
}

// ImageRef is the full name of an image: registry.k8s.io/pause:3.10.2.
func ImageRef(v Versions, name string) (string, error) {
	img, err := imageOf(name)
	if err != nil {
		return "", err
	}
	return img.ref(v), nil
}

func imageOf(name string) (image, error) {
	var known []string
	for _, img := range images {
		if img.name == name {
			return img, nil
		}
		known = append(known, img.name)
	}
	return image{}, fmt.Errorf("unknown image %q; known images: %s", name, strings.Join(known, ", "))
}

// imagesOf finds several images, sorted by name and each once.
func imagesOf(names []string) ([]image, error) {
	var out []image
	for _, n := range lists.Set(names) {
		img, err := imageOf(n)
		if err != nil {
			return nil, err
		}
		out = append(out, img)
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("no images requested")
	}
	return out, nil
}

func tarName(set string) (string, error) {
	if set == "" || strings.ContainsAny(set, "/ .") {
		return "", fmt.Errorf("image set %q: expected a single word", set)
	}
	return "images-" + set + ".tar", nil
}

// setOf is the name of a set's tar, and the full names of its images.
func setOf(v Versions, set string, names []string) (tar string, refs []string, err error) {
	imgs, err := imagesOf(names)
	if err == nil {
		tar, err = tarName(set)
	}
	return tar, lists.Map(imgs, func(img image) string { return img.ref(v) }), err
}
