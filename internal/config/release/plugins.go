package release

import (
	"fmt"
	"regexp"

	"golang.org/x/mod/semver"
)

// The network plugins that quorate can install.
const (
	Flannel = "flannel"
	Calico  = "calico"
)

// plugins are the locations of their manifests, which depend on the version.
var plugins = map[string]string{
	Flannel: "github.com/flannel-io/flannel/releases/download/v%s/kube-flannel.yml",
	Calico:  "github.com/projectcalico/calico/raw/v%s/manifests/calico.yaml",
}

var pluginForm = regexp.MustCompile(`^([a-z]+)@v?(\d+\.\d+\.\d+)$`)

// Plugin splits NAME@VERSION. Both are empty if cni names no plugin that quorate can install.
func Plugin(cni string) (name, version string) {
	if m := pluginForm.FindStringSubmatch(cni); m != nil && plugins[m[1]] != "" {
		return m[1], m[2]
	}
	return "", ""
}

// PluginAddress is the URL of the manifest of NAME@VERSION, without https://. It is empty if cni names no plugin.
func PluginAddress(cni string) string {
	if name, version := Plugin(cni); name != "" {
		return fmt.Sprintf(plugins[name], version)
	}
	return ""
}

// CalicoForNFTables is the first Calico to rely on beside kube-proxy's nftables mode. Up to 3.31 its manifest
// selects iptables, and 3.32.0 crashes on tables that a newer nft than its own has written.
const CalicoForNFTables = "v3.32.1"

// ProxyModeConflict explains why a plugin may not work in a mode of kube-proxy, and what to use instead.
// Both are empty if no conflict is known.
func ProxyModeConflict(cni, proxyMode string) (problem, instead string) {
	name, version := Plugin(cni)
	if name != Calico || proxyMode != "nftables" || semver.Compare("v"+version, CalicoForNFTables) >= 0 {
		return "", ""
	}
	return "Calico " + version + " does not work reliably with kube-proxy in nftables mode",
		"calico@" + CalicoForNFTables + " or newer, or spec.network.proxyMode: iptables"
}
