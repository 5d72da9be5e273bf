package spec

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var envName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// memoryLimit is what the Go runtime accepts in GOMEMLIMIT.
var memoryLimit = regexp.MustCompile(`^(off|\d+(B|[KMGT]iB)?)?$`)

// ownEnv returns the reason why the user may not set an environment variable, or "".
func ownEnv(component, name string) string {
	switch {
	case strings.HasPrefix(name, "QUORATE_"):
		return "quorate manages this variable: it records which configuration a process has read"
	case component == "etcd" && strings.HasPrefix(name, "ETCD_"):
		return "etcd does not start if a flag and a variable set the same option; set the flag in extraArgs"
	case component == "kubelet" && strings.HasPrefix(name, "KUBELET_"):
		return "this variable holds the kubelet's flags; set the flag in extraArgs"
	}
	return ""
}

func validateEnvs(r *report, at, component string, envs []Env) {
	seen := map[string]bool{}
	for i, e := range envs {
		here := item(at, i)
		switch why := ownEnv(component, e.Name); {
		case e.Name == "":
			r.bad(here+".name", "a name such as GOMEMLIMIT", "missing")
		case !envName.MatchString(e.Name):
			r.bad(here+".name", "letters, digits and _, not starting with a digit", "%s is not a valid variable name", shown(e.Name))
		case why != "":
			r.note(Issue{Path: here + ".name", Problem: why, Next: "remove it"})
		case seen[e.Name]:
			r.note(Issue{Path: here + ".name", Problem: shown(e.Name) + " is given twice", Next: "remove one"})
		case strings.ContainsFunc(e.Value, unicode.IsControl):
			r.bad(here+".value", "text on one line", "%U in its value", firstControl(e.Value))
		case e.Name == "GOMEMLIMIT" && !memoryLimit.MatchString(e.Value):
			right := binarySize(e.Value)
			if right != "" {
				right += "B"
			}
			r.instead(here+".value", right, "a whole number with B, KiB, MiB, GiB or TiB", "%s is not a valid memory limit", shown(e.Value))
		}
		seen[e.Name] = true
	}
}

// podVolumes are the names and paths of volumes that kubeadm and quorate give to
// static pods (cmd/kubeadm/app/phases/controlplane/volumes.go).
var podVolumes = strings.Fields(`k8s-certs ca-certs kubeconfig etcd-certs etcd-data flexvolume-dir etc-pki etc-pki-ca-trust etc-pki-tls-certs
	etc-ca-certificates usr-share-ca-certificates usr-local-share-ca-certificates audit-policy audit-log scheduler-config`)

var pathTypes = tagged[Volume]("PathType", "enum")

func validateVolumes(r *report, at, component string, volumes []Volume) {
	names, mounts := map[string]bool{}, map[string]bool{}
	absolute := func(where, p string) {
		if !path.IsAbs(p) || path.Clean(p) != p || p == "/" || strings.ContainsFunc(p, unicode.IsControl) {
			r.bad(where, "an absolute path, such as /mnt/webhook", "%s is not valid", shown(p))
		}
	}
	for i, v := range volumes {
		here := item(at, i)
		switch {
		case !dnsLabel.MatchString(v.Name):
			r.bad(here+".name", "at most 63 lowercase letters, digits and dashes", "%s is not a valid volume name", shown(v.Name))
		case slices.Contains(podVolumes, v.Name):
			r.bad(here+".name", "another name", "%s is already a volume of %s", v.Name, component)
		case names[v.Name]:
			r.bad(here+".name", "another name", "%s is given twice", v.Name)
		}
		if v.PathType != "" && !slices.Contains(pathTypes, v.PathType) {
			r.bad(here+".pathType", oneOf(pathTypes), "unknown pathType %s%s", shown(v.PathType), didYouMean(v.PathType, pathTypes))
		}
		absolute(here+".hostPath", v.HostPath)
		absolute(here+".mountPath", v.MountPath)
		if mounts[v.MountPath] {
			r.bad(here+".mountPath", "a unique path", "%s is given twice", shown(v.MountPath))
		}
		names[v.Name], mounts[v.MountPath] = true, true
	}
}
