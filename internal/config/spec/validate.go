package spec

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
)

var (
	dnsLabel     = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	fullVersion  = regexp.MustCompile(`^v(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)$`)
	likeVersion  = regexp.MustCompile(`^[vV]?([0-9]+\.[0-9]+)(\.[0-9]+)?([-+.][-+.0-9A-Za-z]*)?$`)
	longValidity = 36500 // days; certificates must expire before the year 10000
)

// validate validates a cluster whose defaults have been applied. It opens no files.
func validate(r *report, c *Cluster) {
	r.flags, r.origins, r.versionOf = KnownFlags(c), c.Spec.Origins(), c.versionOf
	r.kubernetes, r.flagTypes = cmp.Or(c.Spec.Emulated(), c.Spec.Kubernetes.Version), map[string]map[string]string{}
	for _, name := range ComponentNames() {
		r.flagTypes[name] = release.FlagTypes(name, c.versionOf(name))
	}
	r.fields = map[string]map[string]release.Field{
		"kubeletConfiguration":   kubeletFields(c.versionOf("kubelet")),
		"kubeProxyConfiguration": release.Fields("kube-proxy", c.versionOf("kube-proxy")),
	}
	closedSets(r, reflect.ValueOf(*c), "")
	switch name := c.Metadata.Name; {
	case name == "":
		r.bad("metadata.name", "a name such as prod", "missing")
	case !dnsLabel.MatchString(name):
		r.instead("metadata.name", AsName(strings.ReplaceAll(name, ".", "-")), "at most 63 lowercase letters, digits and dashes",
			"%s is not a DNS label", shown(name))
	}
	validateVersions(r, c)
	validatePKI(r, c.Spec.PKI)
	validateHosts(r, c)
	validateRoles(r, c)
	validateNetwork(r, c)
	validateEndpoint(r, c)
	validateBalancer(r, c)
	validateArtifacts(r, c.Spec.Artifacts, c.Spec.Network.HasPlugin())
	validateFlags(r, c.Spec.Components)
	validateConfigurations(r, c)
	validateOwnKubelets(r, c)
	if r.origins.Adopted() {
		validateAdopted(r, c)
	}
	validateFeatures(r, c)
	switch {
	case !r.origins.Adopted():
		validateCreated(r, c)
	case r.origins.Kubeadm():
		validateAdoptedKubeadm(r, c)
	default:
		validateAdoptedUnits(r, c)
	}
	validateImagePulls(r, c.Spec)
	validateKeep(r, c)
	validateDrills(r, c)
}

// closedSets checks every string whose field has an enum tag.
func closedSets(r *report, v reflect.Value, path string) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			closedSets(r, v.Elem(), path)
		}
	case reflect.Slice:
		for i := range v.Len() {
			closedSets(r, v.Index(i), item(path, i))
		}
	case reflect.Struct:
		for _, f := range fieldsOf(v.Type()) {
			fv, here := v.FieldByIndex(f.index), child(path, f.key)
			set := f.set("enum")
			if set == nil {
				closedSets(r, fv, here)
				continue
			}
			if list, ok := fv.Interface().([]string); ok {
				for i, s := range list {
					oneOfSet(r, item(here, i), "role", s, f)
				}
				continue
			}
			oneOfSet(r, here, f.key, fv.String(), f)
		}
	}
}

func oneOfSet(r *report, path, what, value string, f field) {
	known := f.set("enum")
	if value == "" {
		r.bad(path, oneOf(known), "missing")
		return
	}
	if slices.Contains(known, value) {
		return
	}
	i := Issue{Path: path, Problem: fmt.Sprintf("unknown %s %s", what, shown(value)), Expected: oneOf(known)}
	if word := cmp.Or(alsoCalled[strings.ToLower(value)], nearest(value, known)); slices.Contains(known, word) {
		i.Expected, i.Next = "", "write "+word
	}
	r.note(i)
}

// alsoCalled maps other tools' role names to those of the cluster file.
var alsoCalled = map[string]string{
	"master": RoleControlPlane, "controller": RoleControlPlane, "server": RoleControlPlane, "manager": RoleControlPlane,
	"node": RoleWorker, "agent": RoleWorker, "minion": RoleWorker, "compute": RoleWorker,
	"lb": RoleLoadBalancer, "balancer": RoleLoadBalancer, "haproxy": RoleLoadBalancer,
}

func validatePKI(r *report, p PKI) {
	days := func(key string, n int) bool {
		if n < 1 || n > longValidity {
			r.bad("spec.pki."+key, "1 to 36500 days", "%d is not a usable validity period", n)
			return false
		}
		return true
	}
	leaf, ca := days("certificateDays", p.CertificateDays), days("caDays", p.CADays)
	if leaf && ca && p.CertificateDays > p.CADays {
		r.bad("spec.pki.certificateDays", "no more than caDays", "%d days is longer than the CA's validity of %d", p.CertificateDays, p.CADays)
	}
}

// AsName converts s to a DNS name, or returns "" if it cannot.
func AsName(s string) string {
	s = strings.Map(func(r rune) rune {
		if r == '_' || r == ' ' {
			return '-'
		}
		return r
	}, strings.ToLower(strings.TrimSpace(s)))
	if !isSubdomain(s) {
		return ""
	}
	return s
}

// isSubdomain reports whether s is a lowercase DNS name (RFC 1123 subdomain).
func isSubdomain(s string) bool {
	for label := range strings.SplitSeq(s, ".") {
		if !dnsLabel.MatchString(label) {
			return false
		}
	}
	return len(s) <= 253
}

// looksLikeIP reports whether s is meant as an IP address, valid or not: it has only digits and dots, or contains a colon.
func looksLikeIP(s string) bool {
	return s != "" && strings.Trim(s, "0123456789.") == "" || strings.Contains(s, ":")
}
