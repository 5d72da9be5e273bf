package service

import (
	"cmp"
	"strings"

	"quorate.dev/quorate/internal/node/host"
)

// AsFound is a placeholder for the digest of an adopted service, which keeps its existing configuration.
const AsFound = "as found"

// Adopted is the kind of a unit that quorate did not write. None of its files are written, and it is up to date as long as it exists and
// runs.
type Adopted struct{ Systemd }

// IsAdopted reports whether a service is desired, and keeps its existing configuration.
func (s *Service) IsAdopted() bool {
	if s == nil {
		return false
	}
	switch s.Kind.(type) {
	case Adopted, AdoptedProxy:
		return true
	}
	return false
}

// Begin neither enables nor unmasks the units.
func (Adopted) Begin([]string) string { return "" }

// SetOverridesAside moves nothing: the drop-ins are part of the adopted configuration.
func (Adopted) SetOverridesAside(string) string { return "" }

func (Adopted) stamp(Service) string      { return AsFound }
func (Adopted) files(Service) []host.File { return nil }
func (Adopted) disk(Service) string       { return AsFound }

func (Adopted) probe(s Service, vars map[string][]string) {
	vars["FOUND"] = append(vars["FOUND"], s.Name)
}

// AdoptedProxy is the kind of the nginx or HAProxy that a worker was adopted with.
type AdoptedProxy struct {
	Adopted
	Config string // the file that lists its servers
}

// Diagnose prints nothing: the proxy may be a pod, with no unit to query.
func (AdoptedProxy) Diagnose(string) string { return "" }

func (k AdoptedProxy) probe(s Service, vars map[string][]string) {
	k.Adopted.probe(s, vars)
	vars["KEYS"] = append(vars["KEYS"], k.Config)
}

// AdoptedPods is the kind of the static pods of an adopted cluster, whose manifests quorate edits one setting at a time.
type AdoptedPods struct{ StaticPods }

// Apply ends the process of a pod that must reread its kubeconfig, because its manifest does not change for that.
func (k AdoptedPods) Apply(s Service, c Change) string {
	if c == Restart && len(s.Once) > 0 {
		return k.signal(s.Name)
	}
	return k.StaticPods.Apply(s, c)
}

// compared keeps only the flags that the cluster file sets, and the image's version.
func (AdoptedPods) compared(want Made, c manifest) manifest {
	named := manifest{image: cmp.Or(ImageVersion(c.image), ImageVersion(want.Image)), flags: map[string]string{}}
	for name, wanted := range want.Flags {
		value, set := c.flags[name]
		if !set {
			value, set = c.flags[strings.ReplaceAll(name, "-", "_")]
		}
		if value == "" && wanted == "true" { // a boolean flag needs no value
			value = wanted
		}
		if set {
			named.flags[name] = value
		}
	}
	return named
}
