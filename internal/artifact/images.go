package artifact

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// TestImage is the image that tests run. Its short name is "quorate-test".
const TestImage = "localhost/quorate-test:1"

// image describes an image's name, and its contents if it is built locally.
type image struct {
	name     string
	ref      func(Versions) string
	programs []string // copied to dir
	dir      string
	user     string
	bare     bool // without the base layer (passwd, /tmp)
	// tools are binaries from this machine that a local build includes, with their shared libraries.
	tools    []tool
	iptables bool // it also includes the ProxyTools that this machine has
}

// OfficialRegistry is where the Kubernetes project publishes its images.
const OfficialRegistry = "registry.k8s.io"

// images are the known images, named as kubeadm names them.
var images = []image{
	{name: "pause", ref: func(v Versions) string { return OfficialRegistry + "/pause:" + v.Pause },
		programs: []string{"pause"}, dir: "/", user: "65535:65535", bare: true},
	{name: "coredns", ref: coreDNSRef, programs: []string{"coredns"}, dir: "/"},
	{name: "metrics-server", ref: func(v Versions) string {
		return OfficialRegistry + "/metrics-server/metrics-server:v" + v.MetricsServer
	},
		programs: []string{"metrics-server"}, dir: "/", user: "65534"},
	{name: "quorate-test", ref: func(Versions) string { return TestImage },
		programs: []string{"quorate-test"}, dir: "/"},
	{name: "etcd", ref: etcdRef, programs: []string{"etcd", "etcdctl", "etcdutl"}, dir: "/usr/local/bin/"},
	kubeImage("kube-apiserver"), kubeImage("kube-controller-manager"), kubeImage("kube-scheduler"),
	{name: "kube-proxy", ref: func(v Versions) string { return OfficialRegistry + "/kube-proxy:" + v.Kubernetes },
		programs: []string{"kube-proxy"}, dir: "/usr/local/bin/", tools: []tool{{"nft", "nftables"}}, iptables: true},
}

func coreDNSRef(v Versions) string {
	if !release.CoreDNSSubdirectory.In(v.CoreDNS) {
		return OfficialRegistry + "/coredns:" + v.CoreDNS
	}
	return OfficialRegistry + "/coredns/coredns:v" + v.CoreDNS
}

func etcdRef(v Versions) string {
	if !release.EtcdImageRevision.In(v.Etcd) {
		return OfficialRegistry + "/etcd:" + v.Etcd
	}
	return OfficialRegistry + "/etcd:" + v.Etcd + "-0"
}

// kubeImage returns the image of a Kubernetes component.
func kubeImage(name string) image {
	return image{name: name, ref: func(v Versions) string { return OfficialRegistry + "/" + name + ":" + v.Kubernetes },
		programs: []string{name}, dir: "/usr/local/bin/"}
}

// SystemdImages lists the images that clusters of the systemd flavour need. Unused images are left out, because unpacking them is a large
// part of a node's setup time.
func SystemdImages(metricsServer bool) []string {
	if metricsServer {
		return []string{"pause", "coredns", "metrics-server"}
	}
	return []string{"pause", "coredns"}
}

// KubeadmImages lists the images that clusters of the kubeadm flavour need.
func KubeadmImages(metricsServer bool) []string {
	return append(SystemdImages(metricsServer), "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")
}

// Needed lists the artifacts that a flavour needs.
type Needed struct {
	Binaries []string
	Set      string // the name of the image set, or "" for none
	Images   []string
}

// WorkerImages returns the images that hosts other than control plane nodes run.
func (n Needed) WorkerImages() []string {
	return slices.DeleteFunc(slices.Clone(n.Images), func(name string) bool {
		return name == "etcd" ||
			slices.Contains(release.Emulators, name)
	})
}

// WithoutImages returns only the binaries, for hosts that pull their images.
func (n Needed) WithoutImages() Needed { return Needed{Binaries: n.Binaries} }

// Flavour returns the artifacts for a value of spec.kubernetes.flavour.
func Flavour(name string, metricsServer bool) Needed {
	if name == "kubeadm" {
		return Needed{KubeadmNames(), name, KubeadmImages(metricsServer)}
	}
	return Needed{SystemdNames(), "systemd", SystemdImages(metricsServer)}
}

// ImageRef returns the full name of an image, such as registry.k8s.io/pause:3.10.2.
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

// imagesOf looks up several images, sorted by name and without duplicates.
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

// setOf returns the name of a set's tar, and the full names of its images.
func setOf(v Versions, set string, names []string) (tar string, refs []string, err error) {
	imgs, err := imagesOf(names)
	if err == nil {
		tar, err = tarName(set)
	}
	return tar, lists.Map(imgs, func(img image) string { return img.ref(v) }), err
}
