package service

import (
	_ "embed"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/config/release"
)

//go:embed foundversions.sh
var adoptedProbe string

// withAdopted adds the version, configuration file and arguments that the probe found for an adopted service.
func (s State) withAdopted(frames map[string]string, unit string) State {
	if version := versionForm.FindString(frames["version of "+unit]); version != "" && s.Version == "" {
		s.Version, s.Config = version, frames["config of "+unit]
		s.Argv = strings.FieldsFunc(frames["argv of "+unit], func(r rune) bool { return r == '\n' })
	}
	return s
}

// versionForm matches a version without any suffix, such as the revision of an etcd image (3.6.8-0).
var versionForm = regexp.MustCompile(`^v?\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+)?`)

// SplitImage returns an image's name and tag, and drops any digest.
func SplitImage(image string) (name, tag string) {
	image, _, _ = strings.Cut(image, "@")
	if i := strings.LastIndex(image, ":"); i > strings.LastIndex(image, "/") {
		return image[:i], image[i+1:]
	}
	return image, ""
}

// ImageVersion returns the version in an image's tag, or "" if the tag is not a version. etcd versions have no "v".
func ImageVersion(image string) string {
	_, tag := SplitImage(image)
	return strings.Replace(versionForm.FindString(tag), "v3.", "3.", 1)
}

// Retagged returns an adopted image with the tag of the wanted one. An image that already has that version, or whose tag is not a
// version, is returned unchanged. A new version also follows kubeadm's default registry.
func Retagged(image, wanted string) string {
	if is := ImageVersion(image); is == "" || wanted == "" || is == ImageVersion(wanted) {
		return image
	}
	if ChangesRegistry(image, wanted) {
		return wanted
	}
	name, _ := SplitImage(image)
	_, tag := SplitImage(wanted)
	return name + ":" + tag
}

// versionOf returns the version of a static pod. It prefers the running image, if the runtime has reported that, to the image in
// the manifest.
func versionOf(text, name, running string) (version string, fromRuntime bool) {
	image := manifestOf(text, name).image
	repository, _ := SplitImage(image)
	for word := range strings.SplitSeq(running, `"`) {
		if strings.HasSuffix(repository, "/"+name) && SameImage(word, image) && ImageVersion(word) != "" {
			return ImageVersion(word), true
		}
	}
	return ImageVersion(image), false
}

// MadeVersion returns the observed version of a static pod, including the version that it emulates, unless the user set that flag.
func (s Service) MadeVersion(at State) string {
	flags := flagsOf(at.Argv)
	if len(at.Argv) == 0 {
		flags = manifestOf(at.Manifest, s.Name).flags
	}
	_, named := s.Made.Flags[release.EmulationFlag]
	older := s.comparedFlags(flags)[release.EmulationFlag]
	if at.Version == "" || release.Series(older) == "" || named && release.Binary(s.Version) == s.Version {
		return at.Version
	}
	return release.Emulating(at.Version, older)
}
