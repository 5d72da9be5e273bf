package spec

import (
	_ "embed"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// The flags of each version's components, as lines of "COMPONENT FLAG". Those of etcd 3.6 are in flags136. hack/flags.sh generates the
// files.
var (
	//go:embed flags-1.34.txt
	flags134 string
	//go:embed flags-1.36.txt
	flags136 string
	//go:embed flags-1.37.txt
	flags137 string
)

// KnownFlags are the flags that each component accepts, for the versions whose flags are known. A component exits on any other.
func KnownFlags(c *Cluster) map[string][]string {
	known := map[string][]string{}
	for _, name := range ComponentNames() {
		known[name] = knownFlags(name, c.versionOf(name))
	}
	return known
}

// versionOf is the version of a component's binary; "" if the file does not determine it.
func (c *Cluster) versionOf(component string) string {
	if component != "etcd" {
		return c.Spec.Kubernetes.Version
	}
	if version := c.Spec.Artifacts.Versions["etcd"]; version != "" || c.Spec.Adopted != nil {
		return version
	}
	return release.Set(c.Spec.Kubernetes.Version)["etcd"]
}

// knownFlags come from a version's --help. For a version without such a list, they come from its source and from a neighboring
// list, which adds the flags of libraries.
func knownFlags(component, version string) []string {
	listed := func(list string) (flags []string) {
		for l := range strings.Lines(list) {
			if flag, is := strings.CutPrefix(strings.TrimSpace(l), component+" "); is {
				flags = append(flags, flag)
			}
		}
		return flags
	}
	series := release.Series(version)
	if (component == "etcd") != strings.HasPrefix(series, "3.") {
		return nil
	}
	if list := map[string]string{"1.34": flags134, "1.36": flags136, "1.37": flags137, "3.6": flags136}[series]; list != "" {
		return listed(list)
	}
	neighbor, known := map[string]string{"1.33": flags134, "1.35": flags134 + flags136, "3.5": "", "3.7": flags136}[series]
	if !known {
		return nil
	}
	all := slices.AppendSeq(append(listed(neighbor), "version"), maps.Keys(release.FlagTypes(component, version)))
	return lists.Where(lists.Set(all), func(flag string) bool { return !release.Lost(component, version, flag) })
}
