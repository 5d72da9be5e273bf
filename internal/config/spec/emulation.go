package spec

import (
	"fmt"
	"maps"
	"strings"

	"quorate.dev/quorate/internal/config/release"
)

// Emulated returns the older version that the control plane emulates, or "". The key may stay in the file after a rollback to that minor
// version.
func (s Spec) Emulated() string {
	if s.Upgrade.Emulate == "" || release.Minor(s.Upgrade.Emulate) == release.Minor(s.Kubernetes.Version) {
		return ""
	}
	return "v" + strings.TrimPrefix(s.Upgrade.Emulate, "v")
}

// Effective returns the spec that components are rendered from: it has the emulated version, and the flag that selects it.
func (s Spec) Effective() Spec {
	older := s.Emulated()
	if older == "" {
		return s
	}
	all := map[string]Component{}
	maps.Copy(all, s.Components)
	for _, name := range release.Emulators {
		c, args := all[name], map[string]Values{release.EmulationFlag: {release.Series(older)}}
		maps.Copy(args, c.ExtraArgs)
		c.ExtraArgs = args
		all[name] = c
	}
	s.Kubernetes.Version, s.Components = older, all
	return s
}

func validateEmulation(r *report, c *Cluster) {
	const path = "spec.upgrade.emulate"
	older, before := c.Spec.Emulated(), release.Minor(c.Spec.Kubernetes.Version)-1
	switch {
	case older == "":
		return
	case !fullVersion.MatchString(older) || release.Minor(older) != before:
		r.bad(path, fmt.Sprintf("a version such as v1.%d.3", before), "%q is not a patch release of the minor version before kubernetes.version",
			c.Spec.Upgrade.Emulate)
	case before < release.OldestCreatable:
		r.bad(path, "a file without this key", "quorate does not create %s clusters", older)
	}
	for _, name := range release.Emulators {
		if _, set := c.Spec.Components[name].ExtraArgs[release.EmulationFlag]; set {
			r.bad(path, "one of the two", "spec.components.%s.extraArgs also sets %s", name, release.EmulationFlag)
		}
	}
}
