package spec

import (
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

// adoptedFrom has, for each value of spec.adopted.from, the flavour that goes with it and a description.
var adoptedFrom = map[string]struct{ flavour, name string }{
	FromKubeadm: {FlavourKubeadm, "kubeadm"},
	FromUnits:   {FlavourSystemd, "systemd units"},
}

// validateAdopted applies the rules for all adopted clusters.
func validateAdopted(r *report, c *Cluster) {
	a := c.Spec.Adopted
	if len(a.Hosts) == 0 {
		r.bad("spec.adopted.hosts", "the adopted hosts", "missing; removed hosts stay on this list")
	}
	if from, known := adoptedFrom[a.From]; known && flavours[c.Spec.Kubernetes.Flavour] != flavours[from.flavour] {
		r.bad("spec.kubernetes.flavour", from.flavour, "the cluster was adopted from %s", from.name)
	}
	validateAdoptedLists(r, a)
	validateAdoptedImages(r, c)
	if c.Spec.ImageRepository != "" {
		r.bad("spec.imageRepository", "spec.adopted.imageRepository instead", "an adopted cluster keeps its existing image names")
	}
	validateKeys(r, "spec.adopted.paths", "Paths", a.Paths, wrongPath)
	validateByHost(r, a, "Paths", a.HostPaths, wrongPath)
	validateKeys(r, "spec.adopted.ports", "Ports", a.Ports, wrongPort)
	validateKeys(r, "spec.adopted.units", "Units", a.Units, wrongUnit)
	validateByHost(r, a, "Units", a.HostUnits, wrongUnit)
}

// validateAdoptedKubeadm applies the rules for a cluster that was adopted from kubeadm.
func validateAdoptedKubeadm(r *report, c *Cluster) {
	a := c.Spec.Adopted
	if len(a.EtcdWithoutTLS)+len(a.EtcdOnLoopback) > 0 {
		r.bad("spec.adopted", "no etcdWithoutTLS or etcdOnLoopback", "these only apply to clusters with hand-written units")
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
	validateLocal(r, c)
}

func validateKeys(r *report, field, name string, given map[string]string, wrong func(string) (expected, problem string)) {
	known := AdoptedKeys(name)
	for _, key := range sorted(given) {
		at := child(field, key)
		if !slices.Contains(known, key) {
			r.bad(at, oneOf(known), "unknown key%s", didYouMean(key, known))
		} else if expected, problem := wrong(given[key]); expected != "" {
			r.bad(at, expected, "%s%s", shown(given[key]), problem)
		}
	}
}

func wrongPath(value string) (expected, problem string) {
	if !path.IsAbs(value) || path.Clean(value) != value || strings.ContainsAny(value, " \t\n\"'\\$;") {
		return "an absolute path without spaces", " is not valid"
	}
	return "", ""
}

func wrongPort(value string) (expected, problem string) {
	if n, err := strconv.ParseUint(value, 10, 16); err != nil || n == 0 {
		return "1 to 65535", " is not a port"
	}
	return "", ""
}

func wrongUnit(value string) (expected, problem string) {
	if value == "" || strings.HasSuffix(value, ".service") || strings.ContainsAny(value, " /\t\n\"'\\$;") {
		return "a unit name without .service", " is not valid"
	}
	return "", ""
}

func validateByHost(r *report, a *Adopted, name string, given map[string]map[string]string, wrong func(string) (string, string)) {
	for _, host := range sorted(given) {
		field := child("spec.adopted.host"+name, host)
		if a.From != FromUnits || !slices.Contains(a.Hosts, host) {
			r.bad(field, "a host in spec.adopted.hosts that has hand-written units", "%s is not valid", shown(host))
		}
		validateKeys(r, field, name, given[host], wrong)
	}
}
