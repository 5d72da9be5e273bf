package addon

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// ProxyEdit is the configuration of an adopted kube-proxy with the cluster file's settings.
type ProxyEdit struct {
	Text     string
	Changed  []string // the top-level fields that differ from the ConfigMap
	From, To string   // the modes; "" if the ConfigMap cannot be read
	// AsksForNFTables means that the file has proxyMode: nftables, and the stored file does not.
	AsksForNFTables bool
}

// EditProxy applies the file's settings, and keeps all others. It switches the mode only to nftables and back. kube-proxy then removes
// the old rules itself, which it does not do between iptables and IPVS; and a file from before a manual switch must not undo that.
// If the stored file has nftables too, that is no request: earlier releases stored the default, and never switched.
func EditProxy(is kubeapi.ProxyConfig, file spec.Spec, stored []byte) ProxyEdit {
	fields := proxyFields(is.Working())
	if fields == nil {
		return ProxyEdit{}
	}
	mode, _ := fields["mode"].(string)
	mode = cmp.Or(mode, "iptables")
	to, named := file.Network.ProxyMode, !file.Network.KeepsProxyMode
	edit := ProxyEdit{From: mode, To: mode, AsksForNFTables: named && to == "nftables" && proxyModeIn(stored) != to}
	component.Overlay(fields, file.KubeProxyConfiguration)
	if edit.AsksForNFTables || named && mode == "nftables" && to == is.FormerMode {
		fields["mode"], edit.To = to, to
	}
	text, err := yaml.Marshal(fields)
	if err != nil {
		return ProxyEdit{}
	}
	edit.Text = string(text)
	have, want := proxyFields(is.Text), proxyFields(edit.Text) // parsed alike, so that numbers have the same type
	maps.Copy(fields, have)
	edit.Changed = lists.Where(slices.Sorted(maps.Keys(fields)), func(key string) bool { return !reflect.DeepEqual(have[key], want[key]) })
	return edit
}

func proxyModeIn(clusterFile []byte) string {
	var file struct {
		Spec struct{ Network struct{ ProxyMode string } }
	}
	if yaml.Unmarshal(clusterFile, &file) != nil {
		return ""
	}
	return file.Spec.Network.ProxyMode
}

func proxyFields(text string) (fields map[string]any) {
	if yaml.Unmarshal([]byte(text), &fields) != nil {
		return nil
	}
	return fields
}
