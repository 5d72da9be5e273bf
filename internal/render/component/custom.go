package component

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
)

// Customizations of kubeadm's static pods, other than flags, are tracked by a digest in the pod's environment, called the mark. Volumes
// and environment variables are in the kubeadm configuration together with their mark, so that a manual kubeadm join gets them too.
// Patches are stored on the host, with an extra patch that sets the mark to cover them as well, which reveals a manifest that was
// generated without them. A component without customizations has no mark.

// kubeadmEnvs returns a component's extraEnvs for the kubeadm configuration, including the mark.
func (c Inputs) kubeadmEnvs(v model.Component) []kubeadm.Env {
	var out []kubeadm.Env
	for _, e := range c.Spec.Components[v.String()].ExtraEnvs {
		out = append(out, kubeadm.Env{Name: e.Name, Value: e.Value})
	}
	if mark := c.mark(v, nil); mark != "" {
		out = append(out, kubeadm.Env{Name: service.StampEnv, Value: mark})
	}
	return out
}

func (c Inputs) kubeadmVolumes(v model.Component) []kubeadm.HostPathMount {
	var out []kubeadm.HostPathMount
	if v == model.Scheduler && c.schedulerConfigured() {
		file := c.Layout.Scheduler.Config
		out = append(out, kubeadm.HostPathMount{Name: "scheduler-config", HostPath: file, MountPath: file, ReadOnly: true,
			PathType: corev1.HostPathFile})
	}
	for _, m := range c.Spec.Components[v.String()].ExtraVolumes {
		out = append(out, kubeadm.HostPathMount{Name: m.Name, HostPath: m.HostPath, MountPath: m.MountPath, ReadOnly: m.ReadOnly,
			PathType: corev1.HostPathType(m.PathType)})
	}
	return out
}

// mark returns the digest of a component's customizations, or "" if it has none.
func (c Inputs) mark(v model.Component, patches []spec.Patch) string {
	of, parts := c.Spec.Components[v.String()], map[string]string{}
	for _, e := range of.ExtraEnvs {
		parts["env "+e.Name] = e.Value
	}
	for _, m := range of.ExtraVolumes {
		parts["volume "+m.Name] = service.VolumeLine(m.HostPath, m.MountPath, m.ReadOnly, m.PathType)
	}
	for _, p := range patches {
		parts["patch "+p.Name] = string(p.Content)
	}
	if len(parts) == 0 {
		return ""
	}
	return service.DiskDigest(parts)
}

// PatchesOf returns the user's patches for a component's static pod.
func (c Inputs) PatchesOf(v model.Component) []spec.Patch { return c.PatchesFor(v.String()) }

// PatchesFor returns the user's patches for one kubeadm patch target.
func (c Inputs) PatchesFor(target string) []spec.Patch {
	return lists.Where(c.Patches, func(p spec.Patch) bool { return p.Target == target })
}

// patchFiles returns the patch files to put on a host for kubeadm. The last one sets the mark. The component itself reads none of them.
func (c Inputs) patchFiles(v model.Component) ([]service.File, error) {
	patches := c.PatchesOf(v)
	if len(patches) == 0 {
		return nil, nil
	}
	name := v.String()
	marks, err := yaml.Marshal(map[string]any{"spec": map[string]any{"containers": []any{map[string]any{
		"name": name, "env": []any{map[string]any{"name": service.StampEnv, "value": c.mark(v, patches)}}}}}})
	if err != nil {
		return nil, err
	}
	patches = append(patches, spec.Patch{Name: name + "~quorate+strategic.yaml",
		Content: append([]byte("# Tells that the pod was made with the patches beside this one.\n"), marks...)})
	var out []service.File
	for _, p := range patches {
		out = append(out, service.File{Cold: true, File: host.File{Path: path.Join(c.Layout.Kubelet.Patches, p.Name), Content: p.Content,
			Mode: 0o600}})
	}
	return out, nil
}

// PatchesPods reports whether any static pod has patches, so that control plane nodes need a patches directory.
func (c Inputs) PatchesPods() bool {
	return slices.ContainsFunc(MadeByKubeadm, func(v model.Component) bool { return len(c.PatchesOf(v)) > 0 })
}

// soonReady makes kubelets probe CoreDNS's readiness every second. kubeadm's manifest probes every 10 s, and the first probe comes too
// early to succeed. As with that manifest, a pod becomes unready after 30 s without a response.
var soonReady = spec.Patch{Target: spec.PatchCoreDNS, Name: spec.PatchCoreDNS + "!quorate+strategic.yaml", // sorts before the user's
	Content: []byte(`spec: {template: {spec: {containers: [{name: coredns, readinessProbe: {periodSeconds: 1, failureThreshold: 30}}]}}}
`)}

// ForCoreDNS returns a copy of c that has only the patches for CoreDNS.
func (c Inputs) ForCoreDNS() Inputs {
	c.Patches = append([]spec.Patch{soonReady}, c.PatchesFor(spec.PatchCoreDNS)...)
	return c
}

// CoreDNSPatches returns the patch files for the kubeadm phase that deploys CoreDNS.
func (c Inputs) CoreDNSPatches() (out []host.File) {
	for _, p := range c.ForCoreDNS().Patches {
		out = append(out, host.File{Path: path.Join(c.Layout.Kubelet.Patches, p.Name), Content: p.Content, Mode: 0o600})
	}
	return out
}

// CarriedByHand returns the files and directories that the static pods need, but that a manual kubeadm join does not copy to a new
// control plane node.
func (c Inputs) CarriedByHand() []string {
	out := []string{c.Layout.PKI.Encryption, c.Layout.APIServer.AuditPolicy}
	if c.schedulerConfigured() {
		out = append(out, c.Layout.Scheduler.Config)
	}
	for _, v := range MadeByKubeadm {
		for _, m := range c.Spec.Components[v.String()].ExtraVolumes {
			if !strings.HasSuffix(m.PathType, "OrCreate") && !slices.Contains(out, m.HostPath) {
				out = append(out, m.HostPath)
			}
		}
	}
	if c.PatchesPods() {
		out = append(out, c.Layout.Kubelet.Patches)
	}
	return out
}

// customised adds the user's environment, volumes and patches to the desired state of a manifest.
func (c Inputs) customised(v model.Component, m service.Made) service.Made {
	of := c.Spec.Components[v.String()]
	m.Mark, m.Volumes, m.Env = c.mark(v, c.PatchesOf(v)), map[string]string{}, map[string]string{}
	for _, e := range of.ExtraEnvs {
		m.Env[e.Name] = e.Value
	}
	for _, w := range of.ExtraVolumes {
		m.Volumes[w.Name] = service.VolumeLine(w.HostPath, w.MountPath, w.ReadOnly, w.PathType)
		if !strings.HasSuffix(w.PathType, "OrCreate") {
			m.Sources = append(m.Sources, w.HostPath)
		}
	}
	if len(c.PatchesOf(v)) > 0 { // a patch may change them
		m.Env, m.Volumes = map[string]string{}, map[string]string{}
	}
	return m
}
