package spec

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/model"
)

// The values of spec.adopted.from.
const (
	FromKubeadm = "kubeadm"
	FromUnits   = "units"
)

// EncryptionNone is the provider of a cluster that does not encrypt secrets.
const EncryptionNone = "none"

// AdoptedKeys returns the valid keys of the named map in spec.adopted.
func AdoptedKeys(name string) []string { return tagged[Adopted](name, "keys") }

// judgeAdopted applies the rules for all adopted clusters.
func judgeAdopted(r *report, c *Cluster) {
	a := c.Spec.Adopted
	if len(a.Hosts) == 0 {
		r.bad("spec.adopted.hosts", "the adopted hosts", "missing; removed hosts stay on this list")
	}
	judgeAdoptedHosts(r, c)
	judgeAdoptedLists(r, a)
	judgeAdoptedImages(r, c)
	if c.Spec.Network.CNI == CNIBridge {
		r.bad("spec.network.cni", "none, or the path of a manifest", "the pod network of an adopted cluster cannot be changed")
	}
	if c.Spec.Network.HasPlugin() {
		noPlugin(r, c.Spec.Network.CNI)
	}
	if c.Spec.ImageRepository != "" {
		r.bad("spec.imageRepository", "spec.adopted.imageRepository instead", "an adopted cluster keeps its existing image names")
	}
	if c.Spec.Emulated() != "" {
		r.bad("spec.upgrade.emulate", "a file without this key", "quorate does not support version emulation for adopted clusters")
	}
	judgeKeys(r, "Paths", a.Paths, func(value string) (string, string) {
		if !path.IsAbs(value) || path.Clean(value) != value || strings.ContainsAny(value, " \t\n\"'\\$;") {
			return "an absolute path without spaces", " is not valid"
		}
		return "", ""
	})
	judgeKeys(r, "Ports", a.Ports, func(value string) (string, string) {
		if n, err := strconv.ParseUint(value, 10, 16); err != nil || n == 0 {
			return "1 to 65535", " is not a port"
		}
		return "", ""
	})
	judgeKeys(r, "Units", a.Units, func(value string) (string, string) {
		if value == "" || strings.HasSuffix(value, ".service") || strings.ContainsAny(value, " /\t\n\"'\\$;") {
			return "a unit name without .service", " is not valid"
		}
		return "", ""
	})
}

// judgeFromKubeadm checks a cluster that was adopted from kubeadm.
func judgeFromKubeadm(r *report, c *Cluster) {
	judgeKubeadm(r, c)
	judgeAdopted(r, c)
	a := c.Spec.Adopted
	if a.From == FromKubeadm && c.Spec.Kubernetes.Flavour != FlavourKubeadm { // an unknown value is reported elsewhere
		r.bad("spec.kubernetes.flavour", FlavourKubeadm, "the cluster was adopted from kubeadm")
	}
	if a.EtcdUnit {
		for _, key := range []string{"etcdCA", "etcdCAKey", "etcdClient", "etcdClientKey"} {
			if a.Paths[key] == "" {
				r.bad(child("spec.adopted.paths", key), "the path of that file on the hosts", "missing")
			}
		}
	} else if len(a.Certificates) > 0 {
		r.bad("spec.adopted.certificates", "none", "this only applies to components that run as systemd units")
	}
	if _, proxies := a.Runs[model.Nginx.String()]; len(a.Runs) > model.Ordinal(proxies) {
		r.bad("spec.adopted.runs", "only "+model.Nginx.String(), "the other keys only apply to clusters with hand-written units")
	}
	judgeAdoptedFlags(r, c)
	judgeLocal(r, c)
}

// judgeAdoptedFlags checks spec.components of an adopted cluster, where only the control plane's flags can be set.
func judgeAdoptedFlags(r *report, c *Cluster) {
	for _, name := range sorted(c.Spec.Components) {
		at, of := child("spec.components", name), c.Spec.Components[name]
		switch {
		case name == "kubelet" || name == "kube-proxy":
			r.bad(at, "none: change it where it was set, as before", "the %s of an adopted cluster keeps its existing configuration", name)
		case name == "etcd" && !c.Spec.Origins()[model.Etcd].Pod():
			r.bad(at, "none: change it where it was set, as before", "quorate does not set the flags of an adopted etcd that runs outside kubeadm")
		case len(of.ExtraEnvs)+len(of.ExtraVolumes) > 0:
			r.bad(at, "only extraArgs", "environment and volumes of an adopted control plane cannot be changed here")
		}
	}
}

// judgeAdoptedHosts checks the hosts that join an adopted cluster. A removed host stays in spec.adopted.hosts, which tells quorate what
// is installed on it.
func judgeAdoptedHosts(r *report, c *Cluster) {
	a := c.Spec.Adopted
	for i, h := range c.Spec.Hosts {
		if !slices.Contains(a.Hosts, h.Name) && c.Spec.Origins().EtcdUnmanaged() && h.Has(RoleEtcd) {
			r.bad(fmt.Sprintf("spec.hosts[%d].roles", i), "control-plane, worker or both",
				"%s would become a member of an unmanaged etcd cluster; add it the same way as the other members, and to etcd.external.endpoints in "+
					"the kubeadm configuration, then run adopt again", shown(h.Name))
		}
	}
}

func judgeKeys(r *report, name string, given map[string]string, wrong func(string) (expected, problem string)) {
	known := AdoptedKeys(name)
	for _, key := range sorted(given) {
		at := child("spec.adopted."+strings.ToLower(name), key)
		if !slices.Contains(known, key) {
			r.bad(at, oneOf(known), "unknown key%s", meant(key, known))
		} else if expected, problem := wrong(given[key]); expected != "" {
			r.bad(at, expected, "%s%s", shown(given[key]), problem)
		}
	}
}
