package clone

import (
	"encoding/json"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// Edits holds the settings of a static pod that kubeadm would not generate from its ClusterConfiguration, usually because the manifest
// was edited manually.
type Edits struct {
	Flags map[string][]string
	// Patch is a strategic merge patch with the volumes, environment variables and sidecars, or nil.
	Patch   []byte
	Volumes []kubeadm.HostPathMount
	// Files are the paths on the host of the files that any flag names, including the flags in kubeadm's configuration.
	Files []string
}

// tunable are the flags that kubeadm sets and that people change, with patterns for kubeadm's values. Its other flags describe one host
// and its certificates.
var tunable = map[string]string{
	"enable-admission-plugins":        `NodeRestriction`,
	"authorization-mode":              `Node,RBAC`,
	"service-account-issuer":          `https://kubernetes\.default\.svc\.[^ ]+`,
	"service-account-key-file":        `[^ ]+/sa\.pub`,
	"kubelet-preferred-address-types": `InternalIP,ExternalIP,Hostname`,
	"allow-privileged":                `true`,
	"requestheader-allowed-names":     `front-proxy-client`,
	"controllers":                     `\*,bootstrapsigner,tokencleaner`,
	"leader-elect":                    `true`,
	"allocate-node-cidrs":             `true`,
	"bind-address":                    `127\.0\.0\.1|::1`,
	"insecure-port":                   `0`,
	"port":                            `0`,
	"snapshot-count":                  `10000`,
	"listen-metrics-urls":             `http://(127\.0\.0\.1|\[::1\]):2381`,
}

// Manual reports whether the edits are more than kubeadm's default values.
func (e Edits) Manual() bool {
	for name, values := range e.Flags {
		if usual, _ := regexp.MatchString("^("+tunable[name]+")$", strings.Join(values, " ")); !usual || tunable[name] == "" {
			return true
		}
	}
	return e.Patch != nil
}

// namesFile matches the flags whose value is a file that the component reads.
var namesFile = regexp.MustCompile(`(-file|config|certificate-authority|-cert-key)$`)

// Edits compares a manifest with kubeadm's configuration, and returns the differences, adapted to the new host.
func (p Pair) Edits(v model.Component, manifest string, cc kubeadm.Stored) (Edits, error) {
	text, err := p.Manifest(manifest, nil)
	if err != nil {
		return Edits{}, err
	}
	var pod corev1.Pod
	if err := yaml.Unmarshal([]byte(text), &pod); err != nil {
		return Edits{}, errors.New("it is not a valid Pod manifest") // the parser's message may quote a secret
	}
	c, out := pod.Spec.Containers[0], Edits{Flags: map[string][]string{}}
	flags := edit.ReadArguments(slices.Concat(c.Command, c.Args))
	for _, name := range flags.Names() {
		values := flags.Get(name)
		ofOneHost := isOwnFlag(name) && len(cc.Flag(v.String(), name)) > 0 // the configuration has the first host's value
		if !portable(v, cc.KubernetesVersion, name, values) && !otherNetwork(cc, name, values) && !ofOneHost {
			continue
		}
		if v == model.Etcd && name == "name" && p.From.Name != p.To.Name {
			values = []string{p.To.Name}
		}
		if !slices.Equal(values, cc.Flag(v.String(), name)) {
			out.Flags[name] = values
		}
		if namesFile.MatchString(name) && name != "log-file" {
			files, volumes := FilesOnHost(pod, values)
			if out.Files = append(out.Files, files...); name == "admission-control-config-file" { // it names further files
				out.Files = append(out.Files, volumes...)
			}
		}
	}
	if v == model.Etcd { // its volumes hold one member's data and certificates
		pod.Spec.Volumes, pod.Spec.Containers = nil, []corev1.Container{{Env: c.Env}}
	}
	out.Volumes, out.Patch, err = additions(v, pod, cc)
	return out, err
}

// portable reports whether a flag is valid on another host.
func portable(v model.Component, version, name string, values []string) bool {
	if v == model.Etcd && (name == "force-new-cluster" || slices.ContainsFunc(values, path.IsAbs)) {
		return false
	}
	return !component.SetByKubeadm(v, version, name) || tunable[name] != ""
}

// otherNetwork reports whether a flag has other address ranges than kubeadm would give it.
func otherNetwork(cc kubeadm.Stored, name string, values []string) bool {
	configured, is := map[string]string{"cluster-cidr": cc.Networking.PodSubnet, "service-cluster-ip-range": cc.Networking.ServiceSubnet}[name]
	return is && strings.Join(values, ",") != configured
}

// hostPath returns the volume behind a mount, if it is a path on the host.
func hostPath(pod corev1.Pod, m corev1.VolumeMount) (kubeadm.HostPathMount, bool) {
	for _, v := range pod.Spec.Volumes {
		if v.Name == m.Name && v.HostPath != nil {
			out := kubeadm.HostPathMount{Name: v.Name, HostPath: path.Join(v.HostPath.Path, m.SubPath), MountPath: path.Clean(m.MountPath),
				ReadOnly: m.ReadOnly}
			if v.HostPath.Type != nil {
				out.PathType = *v.HostPath.Type
			}
			return out, true
		}
	}
	return kubeadm.HostPathMount{}, false
}

// FilesOnHost translates the paths in a flag's values through the innermost volume that contains them. It also returns those volumes.
func FilesOnHost(pod corev1.Pod, values []string) (files, volumes []string) {
	for _, file := range strings.FieldsFunc(strings.Join(values, ","), func(r rune) bool { return r == ',' || r == ':' }) {
		var in kubeadm.HostPathMount
		for _, m := range pod.Spec.Containers[0].VolumeMounts {
			if v, is := hostPath(pod, m); is && strings.HasPrefix(file+"/", v.MountPath+"/") && len(v.MountPath) > len(in.MountPath) {
				in = v
			}
		}
		if in.HostPath != "" {
			files, volumes = append(files, path.Join(in.HostPath, strings.TrimPrefix(file, in.MountPath))), append(volumes, in.HostPath)
		}
	}
	return files, volumes
}

// additions returns the volumes that kubeadm does not know of, and a patch that adds them with the environment and the sidecars.
func additions(v model.Component, pod corev1.Pod, cc kubeadm.Stored) (volumes []kubeadm.HostPathMount, patch []byte, err error) {
	known := func(m corev1.VolumeMount) bool {
		is, _ := hostPath(pod, m)
		// kubeadm numbers the volumes with the certificates for an external etcd. They may hold other hosts' keys.
		return slices.Contains(kubeadm.OwnVolumes, m.Name) || strings.HasPrefix(m.Name, "etcd-certs-") ||
			slices.ContainsFunc(cc.Component(v.String()).ExtraVolumes, func(x kubeadm.HostPathMount) bool {
				return path.Clean(x.HostPath) == is.HostPath && path.Clean(x.MountPath) == is.MountPath
			})
	}
	first := pod.Spec.Containers[0]
	containers := append([]corev1.Container{{Name: v.String(), Env: first.Env,
		VolumeMounts: slices.DeleteFunc(slices.Clone(first.VolumeMounts), known)}}, pod.Spec.Containers[1:]...)
	if len(containers) == 1 && len(first.Env)+len(containers[0].VolumeMounts) == 0 {
		return nil, nil, nil
	}
	var used []corev1.Volume
	for _, c := range containers {
		for _, m := range c.VolumeMounts {
			if volume, is := hostPath(pod, m); is && !known(m) {
				volumes = append(volumes, volume)
			}
			named := func(x corev1.Volume) bool { return x.Name == m.Name }
			if i := slices.IndexFunc(pod.Spec.Volumes, named); i >= 0 && !slices.ContainsFunc(used, named) {
				used = append(used, pod.Spec.Volumes[i])
			}
		}
	}
	fields := map[string]any{"spec": corev1.PodSpec{Containers: containers, Volumes: used}}
	if !release.KubeadmPatches.In(cc.KubernetesVersion) { // kustomize finds its target by these
		fields["apiVersion"], fields["kind"] = "v1", "Pod"
		fields["metadata"] = map[string]string{"name": v.String(), "namespace": "kube-system"}
	}
	patch, err = json.Marshal(fields)
	return volumes, patch, err
}
