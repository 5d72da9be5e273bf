package spec

import "quorate.dev/quorate/internal/config/feature"

// require records an error at path if this kind of cluster does not support the feature.
func (r *report) require(f feature.Feature, path, expected string, args ...any) {
	if why := f.Refusal(r.origins, args...); why != "" {
		r.note(Issue{Path: path, Problem: why, Expected: expected})
	}
}

// validateFeatures looks up each feature that the file uses in the table of package feature.
func validateFeatures(r *report, c *Cluster) {
	s := c.Spec
	if s.Hardened() {
		r.require(feature.Hardening, "spec.security", SecurityPrivileged+", or flavour systemd", shown(s.Security))
	}
	if s.PatchesFolder != "" {
		r.require(feature.Patches, "spec.patchesFolder", "none, or flavour "+FlavourKubeadm)
	}
	if s.Encryption.Provider == EncryptionNone {
		r.require(feature.NoEncryption, "spec.encryption.provider", "secretbox or aescbc")
	}
	if s.Emulated() != "" {
		r.require(feature.Emulation, "spec.upgrade.emulate", "a file without this key")
	}
	if s.Network.CNI == CNIBridge {
		r.require(feature.BridgeNetwork, "spec.network.cni", "none, or the path of a manifest")
	}
	if s.Network.HasPlugin() {
		r.require(feature.NetworkPlugin, "spec.network.cni", ownManifest, s.Network.CNI)
	}
	switch kind := s.LoadBalancer.Kind; kind {
	case BuiltinBalancer, HAProxyBalancer:
		r.require(feature.ManagedBalancer, "spec.loadBalancer.kind", oneOf([]string{NoBalancer, ExternalBalancer, NginxBalancer}), kind)
	case LocalBalancer:
		r.require(feature.LocalBalancer, "spec.loadBalancer.kind", BuiltinBalancer)
	}
	if why := feature.OwnBalancer.VersionRefusal(s.Kubernetes.Version); why != "" && r.origins.AdoptedKubeadm() && s.LoadBalancer.Ours() {
		r.note(Issue{Path: "spec.loadBalancer.kind", Problem: why, Next: "keep the kind that quorate adopt wrote until the cluster is upgraded"})
	}
	for i, h := range s.Hosts {
		if h.Has(RoleEtcd) && !c.IsFound(h.Name) {
			r.require(feature.AddMember, item("spec.hosts", i)+".roles", "control-plane, worker or both", shown(h.Name))
		}
	}
	validateComponentFeatures(r, s)
	validateOIDCFeatures(r, s)
	validateBackupFeatures(r, s)
}

func validateComponentFeatures(r *report, s Spec) {
	const whereItWasSet = "none: change it where it was set, as before"
	for _, name := range sorted(s.Components) {
		path, settings := child("spec.components", name), s.Components[name]
		if len(settings.ExtraVolumes) > 0 {
			r.require(feature.Volumes, path+".extraVolumes", "none, or flavour "+FlavourKubeadm)
			switch name {
			case "etcd":
				r.require(feature.EtcdVolumes, path+".extraVolumes", "none")
			case "kubelet":
				r.require(feature.KubeletVolumes, path+".extraVolumes", "none")
			}
		}
		envsOrVolumes := len(settings.ExtraEnvs)+len(settings.ExtraVolumes) > 0
		if name == "etcd" {
			r.require(feature.EtcdSettings, path, whereItWasSet)
		}
		if name == "kube-proxy" && (envsOrVolumes || len(settings.ExtraArgs) > 0) {
			r.require(feature.ProxySettings, path, "fields of spec.kubeProxyConfiguration")
		} else if envsOrVolumes {
			r.require(feature.EnvsAndVolumes, path, "only extraArgs")
		}
		r.require(feature.Components, path, "none: change them in the units, as before")
	}
}

func validateOIDCFeatures(r *report, s Spec) {
	check := func(flag string, f feature.Feature, next string) {
		_, set := s.Components["kube-apiserver"].ExtraArgs[flag]
		if why := f.Refusal(r.origins); set && why != "" {
			r.note(Issue{Path: apiServerArgs + flag, Problem: why, Next: next})
		}
	}
	check("oidc-ca-file", feature.OIDCCAFile,
		"remove it, and add the CA to the trust store of every control plane node, or set SSL_CERT_FILE in extraEnvs")
	check("oidc-signing-algs", feature.OIDCAlgorithms, "remove it")
}

func validateBackupFeatures(r *report, s Spec) {
	why := feature.ScheduledBackup.Refusal(r.origins)
	if why == "" || s.Keep == nil {
		return
	}
	set := map[string]bool{"snapshots.s3": s.Keep.Snapshots.S3 != nil, "backup": s.Keep.Backup != nil, "history": s.Keep.History != nil}
	for _, key := range sorted(set) {
		if set[key] {
			r.note(Issue{Path: "spec.keep." + key, Problem: why, Next: "remove this key"})
		}
	}
}
