package goal

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

// ImageRef returns the name under which a cluster's nodes know an image such as "kube-proxy", as their runtimes report it.
func ImageRef(file *spec.Cluster, v artifact.Versions, image string) (string, error) {
	if slices.Contains(release.Emulators, image) {
		v = v.Next()
	}
	ref, err := artifact.ImageRef(v, image)
	if err != nil {
		return "", err
	}
	a := cmp.Or(file.Spec.Adopted, &spec.Adopted{})
	_, tag := service.SplitImage(ref)
	switch own := map[string]string{"coredns": a.DNSImage, "etcd": a.EtcdImage}[image]; {
	case file.Spec.ImageRepository != "": // as in kubeadm, without subdirectories
		return file.Spec.ImageRepository + "/" + path.Base(ref), nil
	case image == "coredns" && a.PinsDNS():
		ref = own
	case own != "":
		ref = own + ":" + tag
	case a.ImageRepository != "" && a.ImageRepository != artifact.OfficialRegistry:
		ref = a.ImageRepository + "/" + path.Base(ref)
	case a.ImageRepository == "":
		ref = strings.Replace(ref, artifact.OfficialRegistry, release.Registry(v.Kubernetes), 1)
	}
	return service.NormalImage(ref), nil
}

// SingleImages returns the images that quorate can upload individually to an adopted cluster, each with its name in that cluster. It is
// empty if nodes import whole sets.
func SingleImages(file *spec.Cluster, v artifact.Versions, set []string) (map[string]string, error) {
	unusedEtcd := file.Spec.Etcd.Topology != spec.TopologyStacked
	renamed := file.Spec.Adopted.OwnImages() || !release.NewRegistry.In(v.Kubernetes)
	if !file.Spec.Origins().AdoptedKubeadm() || !renamed && !unusedEtcd {
		return nil, nil
	}
	refs := map[string]string{}
	for _, image := range set {
		if image == "etcd" && unusedEtcd || image == "coredns" && !BringsDNS(file, v) {
			continue
		}
		var err error
		if refs[image], err = ImageRef(file, v, image); err != nil {
			return nil, err
		}
	}
	return refs, nil
}

// BringsDNS reports whether the cluster's CoreDNS is the version that quorate has an image of. An adopted cluster has ownDNS too, but
// its CoreDNS is kubeadm's, and must be able to run on a new node.
func BringsDNS(file *spec.Cluster, v artifact.Versions) bool {
	a := file.Spec.Adopted
	if a == nil {
		return !file.Spec.Addons.OwnDNS
	}
	return !a.PinsDNS() || slices.Contains([]string{v.CoreDNS, "v" + v.CoreDNS}, service.ImageVersion(a.DNSImage))
}

// imageSource describes, for a plan, where the nodes of a cluster with custom image names get their images; "" for other clusters.
func (g *Goal) imageSource(h *Host) string {
	if !g.File.Spec.Adopted.OwnImages() || len(h.Images) == 0 {
		return ""
	}
	if u := h.UnusableProxyImage(); slices.Contains(h.Images, u.Name) {
		return "quorate uploads any that the node cannot pull, except for kube-proxy: " + u.Problem
	}
	return "quorate uploads any that the node cannot pull, under the same name"
}

// WithholdProxyImage keeps a kube-proxy image that cannot work from being imported. Nodes that lack the image are refused, except during
// a recovery, or if an adopted cluster is not seen to use kube-proxy. It then counts as present, and a kubelet that needs it must pull it.
func (g *Goal) WithholdProxyImage(have *model.Cluster) {
	_, restoring := have.Restoring()
	optional := restoring || g.Recovery != nil || g.File.Spec.Adopted != nil && have.Published.KubeProxy.Or("") == ""
	for id, h := range g.Hosts {
		u := h.UnusableProxyImage()
		if u.Name == "" || !slices.Contains(h.Images, u.Name) {
			continue
		}
		if images, known := have.Hosts[id].Images.Get(); known && optional {
			have.Edit(id, func(is *model.Host) { is.Images = model.Is(images.With(u.Name)) })
		}
		if optional || h.imageSource != "" {
			u = model.UnusableImage{}
		}
		g.Want.Edit(id, func(want *model.Host) { want.UnusableImage = u })
	}
}

// UnusableProxyImage describes the host's kube-proxy image if quorate's copy does not support the cluster's proxy mode.
func (h *Host) UnusableProxyImage() model.UnusableImage {
	return h.Built.UnusableProxyImage(h.Inputs.ImageKubeProxy, h.Inputs.Spec.Network.ProxyMode)
}

// UnusableProxyImage describes the kube-proxy image, under the given name, if it does not support a proxy mode.
func (b Built) UnusableProxyImage(name, mode string) model.UnusableImage {
	if b.ProxyModes == nil || slices.Contains(b.ProxyModes, mode) {
		return model.UnusableImage{}
	}
	packages := "iptables and conntrack"
	if mode == "ipvs" {
		packages = "iptables, conntrack, ipset and kmod"
	}
	return model.UnusableImage{Name: name, Problem: "quorate's copy of " + name + " lacks the programs for the proxy mode " + mode,
		Fix: "set spec.artifacts.source: upstream; or install " + packages + " on the machine that builds the images, and build them again"}
}
