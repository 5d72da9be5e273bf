package spec

// judgeKubeadm rejects settings that the kubeadm flavour does not support.
func judgeKubeadm(r *report, c *Cluster) {
	if c.Spec.Hardened() {
		r.bad("spec.security", SecurityPrivileged+", or flavour systemd", "%s is not supported yet with flavour %s", shown(c.Spec.Security),
			FlavourKubeadm)
	}
	if p := c.Spec.Components["kube-proxy"]; len(p.ExtraArgs)+len(p.ExtraEnvs)+len(p.ExtraVolumes) > 0 {
		r.bad("spec.components.kube-proxy", "fields of spec.kubeProxyConfiguration", "kubeadm does not pass flags, environment variables or "+
			"volumes to kube-proxy")
	}
	for _, name := range []string{"etcd", "kubelet"} {
		if len(c.Spec.Components[name].ExtraVolumes) > 0 {
			r.bad("spec.components."+name+".extraVolumes", "none", "%s", map[string]string{
				"etcd": "kubeadm does not support extra volumes for etcd", "kubelet": "the kubelet already has access to the host's files"}[name])
		}
	}
}

// judgeSystemd rejects settings that only the kubeadm flavour supports.
func judgeSystemd(r *report, c *Cluster) {
	if c.Spec.PatchesFolder != "" {
		r.bad("spec.patchesFolder", "none, or flavour "+FlavourKubeadm, "only kubeadm's manifests are patched")
	}
	for _, name := range sorted(c.Spec.Components) {
		if len(c.Spec.Components[name].ExtraVolumes) > 0 {
			r.bad(child("spec.components", name)+".extraVolumes", "none, or flavour "+FlavourKubeadm,
				"a systemd unit already has access to the host's files")
		}
	}
}
