package clone

import (
	"cmp"
	"path"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/util/lists"
)

// KubeVIPAddress returns the address or name that a static pod announces for the control plane, or "" if it is not such a kube-vip. The
// pod is recognized by its settings, because installers rename the file and the image.
func KubeVIPAddress(manifest string) string {
	var pod corev1.Pod
	if yaml.Unmarshal([]byte(manifest), &pod) != nil || pod.Kind != "Pod" {
		return ""
	}
	for _, c := range pod.Spec.Containers {
		if enabled, _ := strconv.ParseBool(envValue(c, "cp_enable")); enabled {
			return cmp.Or(envValue(c, "address"), envValue(c, "vip_address"))
		}
	}
	return ""
}

// KubeVIPSettings returns the port that such a pod is configured for, and the host's file that it mounts as its kubeconfig. Either may
// be "".
func KubeVIPSettings(manifest string) (port, kubeconfig string) {
	var pod corev1.Pod
	if yaml.Unmarshal([]byte(manifest), &pod) != nil || len(pod.Spec.Containers) == 0 {
		return "", ""
	}
	c := pod.Spec.Containers[0]
	mount, _ := lists.Find(c.VolumeMounts, func(m corev1.VolumeMount) bool { return path.Base(m.MountPath) == "admin.conf" })
	if v, _ := lists.Find(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name }); v.HostPath != nil {
		kubeconfig = path.Join(v.HostPath.Path, mount.SubPath)
	}
	return envValue(c, "port"), kubeconfig
}

func envValue(c corev1.Container, name string) string {
	v, _ := lists.Find(c.Env, func(v corev1.EnvVar) bool { return v.Name == name })
	return v.Value
}

// KubeVIP returns kube-vip's manifest for the new host, whose route to the virtual IP uses the interface device. It also returns the paths
// that must exist there for the pod's volumes.
func (p Pair) KubeVIP(manifest []byte, device string) (text []byte, mounted []string, err error) {
	var pod corev1.Pod
	if err := yaml.Unmarshal(manifest, &pod); err != nil {
		return nil, nil, err
	}
	for _, c := range pod.Spec.Containers {
		oldDevice := envValue(c, "vip_interface")
		for i, v := range c.Env {
			switch {
			case v.Value == "":
			case v.Name == "vip_nodename": // two candidates with the same name would both hold the address
				c.Env[i].Value = p.To.Name
			case v.Value == p.From.Address: // such as the BGP router ID
				c.Env[i].Value = p.To.Address
			case v.Value == oldDevice && oldDevice != "lo":
				c.Env[i].Value = device
			}
		}
	}
	for _, v := range pod.Spec.Volumes {
		if v.HostPath == nil {
			continue
		}
		if dir, name := path.Split(v.HostPath.Path); name == "super-admin.conf" { // only the node that ran kubeadm init has it
			v.HostPath.Path = dir + "admin.conf"
		}
		if t := v.HostPath.Type; t == nil || *t != corev1.HostPathDirectoryOrCreate && *t != corev1.HostPathFileOrCreate {
			mounted = append(mounted, v.HostPath.Path)
		}
	}
	text, err = yaml.Marshal(pod)
	return text, mounted, err
}
