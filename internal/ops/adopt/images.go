package adopt

import (
	"cmp"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// recordImages records the image names in kubeadm's configuration that differ from kubeadm's defaults.
func recordImages(a *spec.Adopted, cc kubeadm.Stored, version string) {
	repository := cmp.Or(strings.TrimSuffix(cc.ImageRepository, "/"), release.Registry(version))
	if repository != release.Registry(version) {
		a.ImageRepository = repository
	}
	dnsRepository := repository
	if (a.ImageRepository == "" || repository == artifact.OfficialRegistry) && release.NestedCoreDNS.In(version) {
		dnsRepository += "/coredns" // only the default registries have this subdirectory
	}
	own := func(configured, usual, image string) string {
		name := strings.TrimSuffix(configured, "/") + "/" + image
		if configured == "" || service.SameRepository(name, usual+"/"+image) {
			return ""
		}
		return name
	}
	a.DNSImage = own(cc.DNS.ImageRepository, dnsRepository, "coredns")
	if cc.DNS.Disabled && cc.DNS.ImageTag != "" { // the installer deployed its own CoreDNS, and the tag keeps it at its version
		a.DNSImage = cmp.Or(a.DNSImage, dnsRepository+"/coredns")
	}
	if a.DNSImage != "" && cc.DNS.ImageTag != "" {
		a.DNSImage += ":" + cc.DNS.ImageTag
	}
	if cc.Etcd.Local != nil {
		a.EtcdImage = own(cc.Etcd.Local.ImageRepository, repository, "etcd")
	}
}

// recordDNS records the version and the name of an older cluster's CoreDNS, where they are not what new nodes would get.
func (m *maker) recordDNS() {
	s := &m.file.Spec
	v, err := goal.VersionsOf(&m.file) // an error is reported when the file is validated
	if err != nil || release.Recent.In(v.Kubernetes) || s.Adopted.PinsDNS() {
		return
	}
	usual := func() (name, tag string) {
		ref, _ := goal.ImageRef(&m.file, v, "coredns") // the image is a known one
		return service.SplitImage(ref)
	}
	name, tag := usual()
	tag = cmp.Or(m.cc.DNS.ImageTag, tag) // the workloads are unknown if no API server responds
	for _, w := range m.API.Workloads {
		if w.Namespace == "kube-system" && w.Name == "coredns" && len(w.Images) > 0 {
			name, tag = service.SplitImage(service.NormalImage(w.Images[0]))
		}
	}
	if version := strings.TrimPrefix(service.ImageVersion(":"+tag), "v"); version != "" && version != v.CoreDNS {
		m.note("", "CoreDNS is version %s, not kubeadm's %s", "upgrades leave it at the version in the file", version, v.CoreDNS)
		override(&s.Artifacts.Versions, "coredns", version, v.CoreDNS)
		v.CoreDNS = version
	}
	if usualName, usualTag := usual(); tag != usualTag && tag != "" {
		s.Adopted.DNSImage = name + ":" + tag
	} else if name != usualName {
		s.Adopted.DNSImage = name
	}
}
