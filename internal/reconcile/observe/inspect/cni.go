package inspect

import (
	"regexp"
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// CNI lists the plugin types in a CNI configuration, including those for IPAM.
type CNI []string

var cniType = regexp.MustCompile(`"type" *: *"([^"]*)"`)

// ParseCNI reads a CNI configuration, or excerpts of one.
func ParseCNI(text string) (types CNI) {
	for _, m := range cniType.FindAllStringSubmatch(text, -1) {
		types = append(types, m[1])
	}
	return types
}

// Plugin returns release.Calico or release.Flannel, or "" for any other network plugin.
func (c CNI) Plugin() string {
	name, _ := lists.Find(c, func(name string) bool { return name == release.Calico || name == release.Flannel })
	return name
}

// CalicoIPAM reports whether pods get their addresses from Calico's IP pools, regardless of their node's pod CIDR.
func (c CNI) CalicoIPAM() bool { return slices.Contains(c, "calico-ipam") }
