package adopt

import (
	"cmp"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// recordImages records the image names in kubeadm's configuration that differ from kubeadm's defaults.
func recordImages(a *spec.Adopted, cc kubeadm.Stored) {
	repository := cmp.Or(strings.TrimSuffix(cc.ImageRepository, "/"), artifact.OfficialRegistry)
	dnsRepository := repository + "/coredns" // only the default registry has this subdirectory
	if repository != artifact.OfficialRegistry {
		a.ImageRepository, dnsRepository = repository, repository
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
