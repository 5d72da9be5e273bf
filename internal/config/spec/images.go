package spec

import (
	"regexp"
	"strings"
)

// OwnImages reports whether an adopted cluster names any image differently from kubeadm's default. The receiver may be nil.
func (a *Adopted) OwnImages() bool {
	return a != nil && a.ImageRepository+a.DNSImage+a.EtcdImage != ""
}

// PinsDNS reports whether the cluster's CoreDNS has an image and a version of its own, which upgrades leave alone.
func (a *Adopted) PinsDNS() bool { return a != nil && imageTag.MatchString(a.DNSImage) }

var imageTag = regexp.MustCompile(`:\w[\w.-]{0,127}$`)

func validateAdoptedImages(r *report, c *Cluster) {
	a := c.Spec.Adopted
	if s := a.ImageRepository; s != "" && !repositoryName.MatchString(s) {
		r.bad("spec.adopted.imageRepository", "kubeadm's imageRepository, such as registry.example.com/k8s", "%s is not valid", shown(s))
	}
	valid := func(name string) bool { return repositoryName.MatchString(name) && strings.Contains(name, "/") }
	if s := a.DNSImage; s != "" && !valid(imageTag.ReplaceAllString(s, "")) {
		r.bad("spec.adopted.dnsImage", "an image such as coredns/coredns:1.9.3", "%s is not valid", shown(s))
	}
	if s := a.EtcdImage; s != "" && !valid(s) {
		r.bad("spec.adopted.etcdImage", "an image without a tag, such as registry.example.com/k8s/etcd", "%s is not valid", shown(s))
	}
}
