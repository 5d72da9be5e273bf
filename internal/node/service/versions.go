package service

import (
	_ "embed"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/node/edit"
)

//go:embed foundversions.sh
var foundProbe string

// PauseFlag is what kubeadm has given every kubelet. It has had no effect since 1.29, and
// keeps that of 1.35 from starting.
const PauseFlag = "pod-infra-container-image"

// withFound adds what the probe has read of a program that others have installed.
func (s State) withFound(frames map[string]string, unit string) State {
	if version := versionForm.FindString(frames["version of "+unit]); version != "" && s.Version == "" {
		s.Version, s.Config = version, frames["config of "+unit]
		s.Argv = strings.FieldsFunc(frames["argv of "+unit], func(r rune) bool { return r == '\n' })
	}
	return s
}

// versionForm leaves out what follows a version: etcd's images are numbered (3.6.8-0).
var versionForm = regexp.MustCompile(`^v?\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+)?`)

// SplitImage is an image's name and its tag, without a digest.
func SplitImage(image string) (name, tag string) {
	image, _, _ = strings.Cut(image, "@")
	if i := strings.LastIndex(image, ":"); i > strings.LastIndex(image, "/") {
		return image[:i], image[i+1:]
	}
	return image, ""
}

// ImageVersion is the version in an image's tag, etcd's without "v"; "" where the tag is none.
func ImageVersion(image string) string {
	_, tag := SplitImage(image)
	return strings.Replace(versionForm.FindString(tag), "v3.", "3.", 1)
}

// Retagged is an image of others with the tag of a wanted one. One of that version, or of none, stays.
func Retagged(image, wanted string) string {
	if is := ImageVersion(image); is == "" || wanted == "" || is == ImageVersion(wanted) {
		return image
	}
	name, _ := SplitImage(image)
	_, tag := SplitImage(wanted)
	return name + ":" + tag
}

// versionOf is the version of a static pod: by the image that runs, of those that the
// runtime has told, or else by the one that its manifest names.
func versionOf(text, name, running string) (version string, told bool) {
	image := manifestOf(text, name).image
	repository, _ := SplitImage(image)
	for word := range strings.SplitSeq(running, `"`) {
		if strings.HasSuffix(repository, "/"+name) && SameRepository(word, image) && ImageVersion(word) != "" {
			return ImageVersion(word), true
		}
	}
	return ImageVersion(image), false
}

// What kubeadm up to 1.33 gives etcd, which has other names for both since 3.6.
const (
	corruptCheck   = "experimental-initial-corrupt-check"
	notifyInterval = "experimental-watch-progress-notify-interval"
)

// IsMigrated says that a flag is kubeadm's, and is renamed or taken out with the version that has lost it.
func IsMigrated(flag string) bool {
	return flag == PauseFlag || flag == corruptCheck || flag == notifyInterval
}

// SetImage gives a manifest another image, and kubeadm's flags as that one takes them.
func SetImage(pod edit.Pod, image string) (edit.Pod, error) {
	if pod.Image() == image {
		return pod, nil
	}
	pod, err := pod.SetImage(image)
	set := func(flag string, values ...string) {
		if err == nil {
			pod, err = pod.Set(flag, values...)
		}
	}
	had := pod.Flags()
	lost := func(flag string) bool { return had.Has(flag) && release.Lost("etcd", ImageVersion(image), flag) }
	if lost(corruptCheck) {
		set("feature-gates", strings.Join(append(had.List("feature-gates"), "InitialCorruptCheck="+had.One(corruptCheck)), ","))
		set(corruptCheck)
	}
	if lost(notifyInterval) {
		set(strings.TrimPrefix(notifyInterval, "experimental-"), had.One(notifyInterval))
		set(notifyInterval)
	}
	return pod, err
}

// MadeVersion is that of a static pod with what it emulates, unless that is by a flag of the user's.
func (s Service) MadeVersion(at State) string {
	flags := flagsOf(at.Argv)
	if len(at.Argv) == 0 {
		flags = manifestOf(at.Manifest, s.Name).flags
	}
	_, named := s.Made.Flags[release.EmulationFlag]
	older := flags[release.EmulationFlag]
	if at.Version == "" || release.Series(older) == "" || s.Made.OnlyNamed || named && release.Binary(s.Version) == s.Version {
		return at.Version
	}
	return release.Emulating(at.Version, older)
}
