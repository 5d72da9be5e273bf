package service

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
)

// Made is the desired state of a static pod whose manifest kubeadm generates. Only the image, the flags and the user's additions are
// compared. Flags that the cluster file determines must match, those that kubeadm sets by itself may have any value, and any other flag
// is drift.
type Made struct {
	Image string
	Flags map[string]string
	// Others lists the flags that kubeadm sets by itself.
	Others []string
	// Reads lists files that the process reads only at startup, and that are not rendered with the service.
	Reads []string
	// Volumes and Env hold the user's additions to the manifest, by name. Other volumes and variables are not compared.
	Volumes, Env map[string]string
	// Mark is a digest of the user's additions other than flags, or "" if there are none. It is in the environment of the running
	// process.
	Mark string
	// Sources lists the host paths that must exist before the pod starts.
	Sources []string
	// Phase holds the arguments of `kubeadm init phase` that generate the manifest.
	Phase []string
}

// MadeService returns the service of a component whose manifest kubeadm generates.
func MadeService(name string, kind PodKind, m Made, certs []string, files ...File) Service {
	return Service{Name: name, Kind: kind, Made: &m, Files: files, Certs: certs}
}

// lines returns a line for each flag that is compared, and one for the mark.
func (m Made) lines(flags map[string]string) []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		if _, wanted := m.Flags[name]; flags[name] != none && (wanted || !slices.Contains(m.Others, name)) {
			out = append(out, "--"+name+"="+flags[name])
		}
	}
	if m.Mark != "" {
		out = append(out, "mark "+m.Mark)
	}
	return out
}

// found returns the lines to compare for an existing manifest.
func (m Made) found(c manifest) []string {
	m.Mark = c.env[StampEnv]
	out := append(m.lines(c.flags), "image "+c.image)
	for name := range m.Volumes {
		out = append(out, "volume "+name+" "+c.volumes[name])
	}
	for name := range m.Env {
		out = append(out, "env "+name+"="+c.env[name])
	}
	return out
}

// wanted returns the desired manifest.
func (m Made) wanted() manifest {
	env := map[string]string{}
	maps.Copy(env, m.Env)
	env[StampEnv] = m.Mark
	return manifest{image: m.Image, flags: m.Flags, volumes: m.Volumes, env: env}
}

// digestOf returns the digest by which a manifest of the service is compared.
func (s Service) digestOf(c manifest) string {
	return digest(s.Made.found(s.pods().compared(*s.Made, c)))[:16]
}

// comparedFlags returns the flags of a process that its kind compares.
func (s Service) comparedFlags(flags map[string]string) map[string]string {
	return s.pods().compared(*s.Made, manifest{flags: flags}).flags
}

// flagsOf parses a command line. The values of a repeated flag are joined as by Repeated.
func flagsOf(argv []string) map[string]string {
	out := map[string]string{}
	if len(argv) > 0 && !strings.HasPrefix(argv[0], "-") { // a container may leave the binary to its image
		argv = argv[1:]
	}
	flags, other := edit.SplitArguments(argv)
	for _, word := range other {
		out[word] = "" // a stray word is drift too
	}
	for _, f := range flags {
		name, value := f.Name, f.Value
		if before, again := out[name]; again {
			value = before + between + value
		}
		out[name] = value
	}
	return out
}

// manifest holds the parts of a manifest that are compared.
type manifest struct {
	image        string
	flags        map[string]string
	volumes, env map[string]string
}

// manifestOf parses the container that is named after the component, or else the first one.
func manifestOf(text, name string) manifest {
	var p corev1.Pod
	if yaml.Unmarshal([]byte(text), &p) != nil || len(p.Spec.Containers) == 0 {
		return manifest{} // missing or partly written, so it matches nothing
	}
	c := p.Spec.Containers[max(0, slices.IndexFunc(p.Spec.Containers, func(c corev1.Container) bool { return c.Name == name }))]
	m := manifest{image: c.Image, flags: flagsOf(slices.Concat(c.Command, c.Args)), volumes: map[string]string{}, env: map[string]string{}}
	for _, e := range c.Env {
		m.env[e.Name] = e.Value
	}
	for _, v := range p.Spec.Volumes {
		i := slices.IndexFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == v.Name })
		if v.HostPath == nil || i < 0 {
			continue
		}
		kind := corev1.HostPathUnset
		if v.HostPath.Type != nil {
			kind = *v.HostPath.Type
		}
		m.volumes[v.Name] = VolumeLine(v.HostPath.Path, c.VolumeMounts[i].MountPath, c.VolumeMounts[i].ReadOnly, string(kind))
	}
	return m
}

// VolumeLine returns a volume in the form in which it is compared.
func VolumeLine(hostPath, mountPath string, readOnly bool, pathType string) string {
	return fmt.Sprintf("%s %s %t %s", hostPath, mountPath, readOnly, pathType)
}

// stamp returns the digest of the desired flags and mark.
func (m Made) stamp() string {
	return digest(m.lines(m.Flags))[:16]
}

// FoundDisk returns the observed counterpart of Disk for a static pod, from its manifest and the SHA-256 of its files. It returns "" if
// there is no manifest.
func (s Service) FoundDisk(at State, sums map[string]string) string {
	if at.Manifest == "" {
		return "" // its other files alone do not count
	}
	found := map[string]string{}
	for _, f := range s.Rendered() {
		found[f.Path] = sums[f.Path]
	}
	return s.digestOf(manifestOf(at.Manifest, s.Name)) + "-" + DiskDigest(found)
}

// readBefore reports whether the files are unchanged since the process started.
func (at State) readBefore(paths []string) model.Known[bool] {
	var unseen string
	for _, p := range paths {
		changed, seen := at.FileTimes[p]
		switch {
		case !seen:
			unseen = p
		// Allow some slack: the clocks are read at different moments, and ctime is in whole seconds.
		case changed.After(at.Started.Add(time.Second)):
			return model.Is(false).Because(p + " has changed since its process started")
		case !changed.Before(at.Started.Add(-2 * time.Second)):
			unseen = p
		}
	}
	if unseen != "" {
		return model.Unknown[bool]("cannot tell whether its process has read " + unseen)
	}
	return model.Is(true)
}
