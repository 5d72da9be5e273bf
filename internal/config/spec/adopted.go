package spec

import (
	"cmp"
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

// adoptedKubeadm is a cluster that was adopted from kubeadm.
type adoptedKubeadm struct{ adopted }

// adopted is any adopted cluster.
type adopted struct{ created }

// judgeChoice accepts every value: the cluster already runs with it, and cannot change it.
func (adopted) judgeChoice(*report, string, string, string) {}

func (adopted) noWitness(*Cluster) (problem, next string) {
	return "an adopted cluster cannot have an etcd-only member yet", "make it a control plane node"
}

func (adopted) defaultEtcd(*Cluster) string { return "" }

// adoptedFrom has, for each value of spec.adopted.from, the flavour that goes with it and a description.
var adoptedFrom = map[string]struct{ flavour, name string }{
	FromKubeadm: {FlavourKubeadm, "kubeadm"},
	FromUnits:   {FlavourSystemd, "systemd units"},
}

// judgeAdopted applies the rules for all adopted clusters.
func judgeAdopted(r *report, c *Cluster) {
	a := c.Spec.Adopted
	if len(a.Hosts) == 0 {
		r.bad("spec.adopted.hosts", "the adopted hosts", "missing; removed hosts stay on this list")
	}
	if from, known := adoptedFrom[a.From]; known && flavours[c.Spec.Kubernetes.Flavour] != flavours[from.flavour] {
		r.bad("spec.kubernetes.flavour", from.flavour, "the cluster was adopted from %s", from.name)
	}
	if c.Spec.Origins().EtcdUnmanaged() {
		judgeUnmanagedEtcd(r, c)
	}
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

func (adoptedKubeadm) judge(r *report, c *Cluster) {
	judgeKubeadm(r, c)
	judgeAdopted(r, c)
	a := c.Spec.Adopted
	if a.EtcdUnit {
		noEtcdFlags(r, c)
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
		case len(of.ExtraEnvs)+len(of.ExtraVolumes) > 0:
			r.bad(at, "only extraArgs", "environment and volumes of an adopted control plane cannot be changed here")
		}
	}
}

// noEtcdFlags refuses settings for an etcd that is not a static pod.
func noEtcdFlags(r *report, c *Cluster) {
	if _, set := c.Spec.Components["etcd"]; set {
		r.bad("spec.components.etcd", "none: change it where it was set, as before",
			"quorate does not set the flags of an adopted etcd that runs outside kubeadm")
	}
}

// judgeUnmanagedEtcd refuses flags, new members and backups of an etcd that quorate only queries.
func judgeUnmanagedEtcd(r *report, c *Cluster) {
	noEtcdFlags(r, c)
	for i, h := range c.Spec.Hosts {
		if !c.IsFound(h.Name) && h.Has(RoleEtcd) {
			r.bad(fmt.Sprintf("spec.hosts[%d].roles", i), "control-plane, worker or both",
				"%s would become a member of an unmanaged etcd cluster; add it the same way as the other members, and to etcd.external.endpoints in "+
					"the kubeadm configuration, then run adopt again", shown(h.Name))
		}
	}
	k := cmp.Or(c.Spec.Keep, &Keep{})
	set := map[string]bool{"snapshots.s3": k.Snapshots.S3 != nil, "backup": k.Backup != nil, "history": k.History != nil}
	for _, key := range sorted(set) {
		if set[key] {
			r.note(Issue{Path: "spec.keep." + key, Problem: "etcd is not managed by quorate, so the maintenance timer takes no snapshots of it",
				Next: "remove this key"})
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
