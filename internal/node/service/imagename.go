package service

import (
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"quorate.dev/quorate/internal/config/release"
)

// DockerHub is the registry of an image name that has none.
const DockerHub = "docker.io"

// NormalImage returns an image name as container runtimes report it: nginx:1.28 is docker.io/library/nginx:1.28.
// A digest is dropped, and an invalid name is returned unchanged.
func NormalImage(image string) string {
	repository, tag := SplitImage(image)
	parsed, err := name.NewRepository(repository)
	if err != nil {
		return image
	}
	registry := parsed.RegistryStr()
	if registry == name.DefaultRegistry {
		registry = DockerHub
	}
	return strings.TrimSuffix(registry+"/"+parsed.RepositoryStr()+":"+tag, ":")
}

// SameRepository reports whether two images differ at most in tag and digest.
func SameRepository(a, b string) bool {
	a, _ = SplitImage(a)
	b, _ = SplitImage(b)
	return NormalImage(a) == NormalImage(b)
}

// SameImage is like SameRepository, but treats kubeadm's former and current default registries as the same.
func SameImage(a, b string) bool { return SameRepository(a, b) || ChangesRegistry(a, b) }

// ChangesRegistry reports whether two images have the same name in different default registries of kubeadm.
func ChangesRegistry(a, b string) bool {
	from, a, _ := strings.Cut(a, "/")
	to, b, _ := strings.Cut(b, "/")
	return from != to && release.IsDefaultRegistry(from) && release.IsDefaultRegistry(to) && SameRepository(a, b)
}
